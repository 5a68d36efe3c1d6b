package simzk

import (
	"strings"
	"unicode/utf16"
)

// validPath reports whether ZooKeeper accepts a path in a create or a change. It checks UTF-16 code units, so it rejects characters outside of the
// basic multilingual plane because of their surrogates.
func validPath(path string) bool {
	if path == "/" {
		return true
	}
	if path == "" || path[0] != '/' || path[len(path)-1] == '/' {
		return false
	}
	for _, name := range strings.Split(path[1:], "/") {
		if name == "" || name == "." || name == ".." {
			return false
		}
	}
	for _, u := range utf16.Encode([]rune(path)) {
		if u <= 0x1f || u >= 0x7f && u <= 0x9f || u >= 0xd800 && u <= 0xf8ff || u >= 0xfff0 {
			return false
		}
	}
	return true
}

// hasParent reports whether ZooKeeper can determine the parent of a path. It only needs a slash, and no zero byte.
func hasParent(path string) bool {
	return strings.Contains(path, "/") && strings.IndexByte(path, 0) < 0
}

// builtIn are the znodes that every tree has, parents first. They cannot be deleted.
var builtIn = []string{"/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"}

// pathBeforeLastSlash is empty for the children of the root. tree.get returns the root for it.
func pathBeforeLastSlash(path string) string { return path[:strings.LastIndexByte(path, '/')] }
