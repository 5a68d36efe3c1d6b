package backup

import "baton/zkstore/internal/access"

const (
	UnfinishedID  = unfinishedID
	BackupPortion = backupPortion
)

func (ms *Marks) Tree() *access.Tree { return ms.tree }

func (b *Backup) Find(path string) savedZnode { return b.find(path) }

func (b *Backup) Saved() []savedZnode { return b.znodes }
