# "make dist" runs nfpm in a platform's staging directory.
name: clusterctl
arch: ${ARCH}
platform: linux
version: ${VERSION}
section: admin
maintainer: ${MAINTAINER}
description: Declarative lifecycle management for Kubernetes clusters
contents:
  - {src: bin/clusterctl, dst: /usr/bin/clusterctl}
  - {src: share/man/man1/*, dst: /usr/share/man/man1/}
  - {src: share/doc/clusterctl, dst: /usr/share/doc/clusterctl, type: tree}
  - {src: share/bash-completion/completions/clusterctl, dst: /usr/share/bash-completion/completions/}
  - {src: share/fish/vendor_completions.d/clusterctl.fish, dst: /usr/share/fish/vendor_completions.d/}
  - {src: share/zsh/site-functions/_clusterctl, dst: /usr/share/zsh/vendor-completions/, packager: deb}
  - {src: share/zsh/site-functions/_clusterctl, dst: /usr/share/zsh/site-functions/, packager: rpm}
overrides:
  deb:
    recommends: [ca-certificates, openssh-client]
    suggests: [debootstrap, gcc, ipset, iptables, libc6-dev, libseccomp-dev, nftables, pkg-config]
  rpm:
    recommends: [ca-certificates, openssh-clients]
