package batonproc

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"baton/testbed/e2e/kafka"
)

// eldest is the commit of version.OldestPeer.
const eldest = "d2f9104923b5627f07cd62c303ad4d8c255c4b8c"

// BuildOld builds the Baton that an upgrade begins with, from the repository's history, and returns where it is and the
// version that it says it is. BATON_OLD names its tag or commit; otherwise it is the last tag before this commit, and
// eldest as long as there is none.
func BuildOld(ctx context.Context) (path, version string, err error) {
	ref := os.Getenv("BATON_OLD")
	if ref == "" {
		tag, _ := git(ctx, "describe", "--tags", "--abbrev=0", "HEAD^") // an error is that there is none
		ref = cmp.Or(tag, eldest)
	}
	return BuildCommit(ctx, ref)
}

// BuildLastRelease is BuildOld for the commit in the file LAST_RELEASE.
func BuildLastRelease(ctx context.Context) (path, version string, err error) {
	commit, err := git(ctx, "show", "HEAD:internal/version/LAST_RELEASE")
	if err != nil {
		return "", "", err
	}
	return BuildCommit(ctx, commit)
}

// BuildCommit is BuildOld for a given tag or commit.
func BuildCommit(ctx context.Context, ref string) (path, version string, err error) {
	commit, err := git(ctx, "rev-parse", "--verify", ref+"^{commit}")
	if err != nil {
		return "", "", fmt.Errorf("the old Baton %q (BATON_OLD) is not in the history of this clone: %w", ref, err)
	}
	version = "old-" + commit[:12]
	tree, err := os.MkdirTemp("", "baton-old")
	if err != nil {
		return "", "", err
	}
	defer func() { _ = os.RemoveAll(tree) }()
	if _, err := git(ctx, "archive", "--format=tar", "--output="+tree+"/source.tar", commit); err != nil {
		return "", "", err
	}
	if out, err := exec.CommandContext(ctx, "tar", "-x", "-f", tree+"/source.tar", "-C", tree).CombinedOutput(); err != nil {
		return "", "", fmt.Errorf("tar: %w\n%s", err, out)
	}
	// Some older commits have the variable in the first package. The linker ignores the one that does not exist.
	flags := fmt.Sprintf("-X baton/internal/base/version.number=%[1]s -X baton/internal/version.number=%[1]s", version)
	path, err = compile(ctx, tree, "controller-"+version, "-ldflags", flags)
	return path, version, err
}

// git asks about this repository.
func git(ctx context.Context, args ...string) (string, error) {
	root, err := kafka.RepoRoot()
	if err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, "git", append([]string{"-C", root}, args...)...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("git %s: %w: %s", args[0], err, bytes.TrimSpace(stderr.Bytes()))
	}
	return strings.TrimSpace(stdout.String()), nil
}
