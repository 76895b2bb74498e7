# The Debian package, built by deploy/release, which sets the variables.
name: ticketd
arch: ${ARCH}
platform: linux
version: ${VERSION}
section: net
priority: optional
maintainer: The ticketing authors <ticketing@example.invalid>
description: |
  Lock server with fair queues and fencing tokens
  ticketd grants locks with leases, standalone or as a cluster of three or five.
  ticket is its command-line client.
license: Apache-2.0
depends:
  - adduser
contents:
  - src: ${PROGRAMS}/ticketd
    dst: /usr/bin/ticketd
    expand: true
    file_info: {mode: 0755}
  - src: ${PROGRAMS}/ticket
    dst: /usr/bin/ticket
    expand: true
    file_info: {mode: 0755}
  - src: deploy/systemd/ticketd.service
    dst: /lib/systemd/system/ticketd.service
    file_info: {mode: 0644}
  - src: deploy/systemd/ticketd.default
    dst: /etc/default/ticketd
    type: config|noreplace
    file_info: {mode: 0644}
  - src: ${PROGRAMS}/ticket.1.gz
    dst: /usr/share/man/man1/ticket.1.gz
    expand: true
    file_info: {mode: 0644}
  - src: ${PROGRAMS}/completions/ticket.bash
    dst: /usr/share/bash-completion/completions/ticket
    expand: true
    file_info: {mode: 0644}
  - src: ${PROGRAMS}/completions/_ticket
    dst: /usr/share/zsh/vendor-completions/_ticket
    expand: true
    file_info: {mode: 0644}
  - src: ${PROGRAMS}/completions/ticket.fish
    dst: /usr/share/fish/vendor_completions.d/ticket.fish
    expand: true
    file_info: {mode: 0644}
  - src: LICENSE
    dst: /usr/share/doc/ticketd/copyright
    file_info: {mode: 0644}
  - src: NOTICE
    dst: /usr/share/doc/ticketd/NOTICE
    file_info: {mode: 0644}
scripts:
  postinstall: deploy/deb/postinstall
  preremove: deploy/deb/preremove
  postremove: deploy/deb/postremove
