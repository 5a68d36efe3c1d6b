#!/bin/sh
# Makes the files of a release in dist/: dist.sh VERSION. The same commit and the same release of Go give the same files. It needs GNU tar.
set -eu
cd "$(dirname "$0")/../../.."
GO=${GO:-go}
packaging=cmd/controller/packaging

# A hyphen is not allowed in the version of a package: v1.2.3-rc1 becomes 1.2.3~rc1, which sorts before 1.2.3.
case ${1#v} in
[0-9]*.*) VERSION=$(echo "${1#v}" | sed 's/-dirty$/.dirty/; s/-\([0-9]*\)-g\([0-9a-f]*\)/+\1.g\2/; s/-/~/g') ;;
*) VERSION=$($packaging/version.sh).$(echo "$1" | tr - .) ;;
esac
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2> /dev/null || date +%s)}
export VERSION SOURCE_DATE_EPOCH ARCH TREE
$packaging/toolchain.sh
umask 022
rm -rf dist
work=dist/work
mkdir -p $work
$GO test -vet=off -count=1 ./cmd/controller -run '^TestShare$' -share "$PWD/$work/share"
for ARCH in amd64 arm64; do
	CGO_ENABLED=0 GOOS=linux GOARCH=$ARCH $GO build -trimpath -buildvcs=auto \
		-ldflags "-s -w -X baton/internal/version.number=$VERSION" -o $work/baton-$ARCH ./cmd/controller
	# The packages and the archive have the same files.
	name=baton-$VERSION-linux-$ARCH
	TREE=$work/$name
	$packaging/install.sh $work/baton-$ARCH $work/share $TREE /usr
	mv $TREE/usr/* $TREE && rmdir $TREE/usr
	find $work -exec touch -h -d "@$SOURCE_DATE_EPOCH" {} +
	for format in deb rpm; do
		$GO run github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0 package --config $packaging/nfpm.yaml --packager $format --target dist/
	done
	$packaging/image.sh $TREE
	tar --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner -C $work -cf - "$name" | gzip -9n > dist/$name.tar.gz
done
$GO run github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0 bin -json -std -noserial -notimestamp -version "$VERSION" \
	-output "dist/baton-$VERSION.cdx.json" $work/baton-amd64
rm -rf $work
cd dist
sha256sum -- * > SHA256SUMS
ls -l
