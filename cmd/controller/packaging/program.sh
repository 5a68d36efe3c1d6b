#!/bin/sh
# Prints the path of a program for the tests of the image and the manifest: program.sh NAME. If it is not on PATH, buildah is installed with
# apt-get, and Kubernetes and etcd are fetched from conda-forge into .cache, because Debian has no kube-apiserver.
set -eu
name=$1
cache=$(cd "$(dirname "$0")/../../.." && pwd)/.cache/kubernetes
PATH=$PATH:$cache/bin
if command -v "$name"; then exit 0; fi

fail() { echo "$name is missing, and $1." >&2; exit 1; }
case $name in
buildah)
	command -v apt-get > /dev/null || fail 'there is no apt-get to install it'
	{ apt-get update -qq && apt-get install -y -qq --no-install-recommends -o DPkg::Lock::Timeout=300 buildah; } >&2 || fail 'apt-get has failed'
	;;
etcd | kube-apiserver | kube-controller-manager)
	command -v micromamba > /dev/null || fail 'there is no micromamba to fetch it. Put one of the two on PATH'
	rm -rf "$cache" # what an interrupted run has left
	micromamba create -y -q -p "$cache" --override-channels -c conda-forge kubernetes-server=1.34 etcd >&2 || fail 'micromamba has failed'
	;;
esac
command -v "$name" || fail 'this script cannot get it'
