# The deb and rpm packages. scripts/release_packages.sh collects these files in one directory and runs nfpm there.
name: fastqueue
version: ${VERSION}
arch: ${ARCH}
section: net
maintainer: The FastQueue authors
license: Apache-2.0
description: |-
  Replicated job queue with an HTTP API
  The package contains the server, the command line, systemd units and the manual.
rpm:
  buildhost: localhost # the name of the machine would change the checksum
contents:
  - {src: fastqueue, dst: /usr/bin/fastqueue, file_info: {mode: 0755}}
  - {src: fastqueue.service, dst: /usr/lib/systemd/system/fastqueue.service, file_info: {mode: 0644}}
  - {src: fastqueue-relay.service, dst: /usr/lib/systemd/system/fastqueue-relay.service, file_info: {mode: 0644}}
  - {dst: /etc/fastqueue, type: dir, file_info: {mode: 0755}}
  - {src: fastqueue.env, dst: /etc/fastqueue/fastqueue.env, type: config|noreplace, file_info: {mode: 0600}}
  # fastqueue.env.example and the manual. Minimal systems would not install them in /usr/share/doc.
  - {src: share, dst: /usr/share/fastqueue, type: tree}
  - {src: LICENSES.txt, dst: /usr/share/doc/fastqueue/copyright, packager: deb, file_info: {mode: 0644}}
  - {src: LICENSES.txt, dst: /usr/share/licenses/fastqueue/LICENSES.txt, packager: rpm, type: license, file_info: {mode: 0644}}
scripts:
  postinstall: postinstall.sh
  preremove: preremove.sh
  postremove: postremove.sh
overrides:
  deb: {depends: [passwd], recommends: [ca-certificates]}
  rpm: {depends: [/usr/sbin/groupadd], recommends: [ca-certificates]}
