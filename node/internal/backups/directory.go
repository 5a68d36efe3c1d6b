package backups

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"baton/internal/base/sealed"
	"baton/zkstore"
)

// copyFile is a backup in backup.dir. The backups of a series continue each other. Another cluster or a restored tree begins the next
// series, and the last backup of each one stays, because it may have what no later one has.
type copyFile struct {
	path   string
	series int
	saved  time.Time
}

const timeInName = "20060102T150405.000Z"

func (f copyFile) name() string {
	return fmt.Sprintf("zookeeper-%04d-%s.backup", f.series, f.saved.UTC().Format(timeInName))
}

// parseName returns false for a file that an operator has put there.
func parseName(dir, name string) (f copyFile, ours bool) {
	series, saved, _ := strings.Cut(strings.TrimSuffix(strings.TrimPrefix(name, "zookeeper-"), ".backup"), "-")
	f.series, _ = strconv.Atoi(series)
	f.saved, _ = time.Parse(timeInName, saved)
	f.path, _ = filepath.Abs(filepath.Join(dir, name))
	return f, f.name() == name
}

// list returns the backups, oldest first, and the files of interrupted ones. The next backup reports a directory that cannot be used.
func list(dir string) (files []copyFile, partial []string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		name, _, interrupted := strings.Cut(e.Name(), sealed.Partial)
		if f, ours := parseName(dir, name); ours && interrupted {
			partial = append(partial, filepath.Join(dir, e.Name()))
		} else if ours {
			files = append(files, f)
		}
	}
	slices.SortStableFunc(files, func(a, b copyFile) int { return a.series - b.series })
	return files, partial
}

// newestOf returns the newest intact backup of a cluster. Its path is empty if there is none.
func newestOf(dir, cluster string) copyFile {
	files, _ := list(dir)
	for _, f := range slices.Backward(files) {
		if head, err := zkstore.ReadBackupHead(f.path); err == nil && head.Mark.ClusterID == cluster {
			return f
		}
	}
	return copyFile{}
}

// prune deletes all but the newest backups, and the last intact one of each series.
func prune(dir string, keep int) (err error) {
	files, obsolete := list(dir)
	covered := map[int]bool{}
	for i, f := range slices.Backward(files) {
		if !covered[f.series] {
			_, damage := zkstore.ReadBackupHead(f.path)
			covered[f.series] = damage == nil
		} else if i < len(files)-keep {
			obsolete = append(obsolete, f.path)
		}
	}
	for _, path := range obsolete {
		err = errors.Join(err, os.Remove(path))
	}
	return err
}
