# An image that contains only the static binaries ticketd and ticket, and their licences.
# Releases build the same image without Docker, from deploy/packaging/image.json.
#   docker build -f deploy/Dockerfile -t ticketd:VERSION --build-arg VERSION=VERSION .
FROM golang:1.27-bookworm AS build
ARG VERSION=""
ARG SOURCE_DATE_EPOCH
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
# A new volume inherits its owner from the data directory.
RUN mkdir -p /out/data && SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(date +%s)} deploy/packaging/compile "$VERSION" /out

FROM scratch
COPY --from=build /out/ticketd /out/ticket /usr/bin/
COPY --from=build /out/LICENSE /out/NOTICE /out/THIRD-PARTY-LICENSES /usr/share/doc/ticketd/
COPY --from=build --chown=65532:65532 /out/data /var/lib/ticketd
USER 65532:65532
VOLUME /var/lib/ticketd
ENV TICKETD_DATA_DIR=/var/lib/ticketd
EXPOSE 5225 5226 5228 5280
# The image has no shell or curl, so ticket queries /readyz.
HEALTHCHECK --interval=5s --timeout=3s --start-period=10s --retries=3 CMD ["/usr/bin/ticket", "status", "--ready"]
ENTRYPOINT ["/usr/bin/ticketd"]
CMD ["serve"]
