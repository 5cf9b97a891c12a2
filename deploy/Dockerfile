# The image contains only the static binary, the licenses of its modules and the public certificate authorities.
#
#   docker build -t fastqueue -f deploy/Dockerfile .
#   docker run -p 127.0.0.1:9080:9080 -e FASTQUEUE_PLAIN_HTTP=true -e FASTQUEUE_REGISTRATION=open -v fastqueue-data:/data fastqueue
#
# This is for trying it on your own machine. Before you publish the port to a network, remove both variables and set
# FASTQUEUE_TLS_CERT and FASTQUEUE_TLS_KEY. Every client can create a user with FASTQUEUE_REGISTRATION=open, and then use
# the queues of all users who have done so.
#
# There is no HEALTHCHECK, because the image contains no program for it. Check /readyz from outside instead.
FROM golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN mkdir -p /out/ && scripts/licenses.sh >/out/LICENSES.txt
# These are the settings of scripts/go.sh, so both builds share Go's cache.
RUN CGO_ENABLED=0 go build -trimpath -tags nomsgpack -ldflags=-s -o /out/fastqueue ./cmd/fastqueue
# A new volume gets the owner of /data. "restore --check" writes to /tmp, as any user. COPY keeps the mode only of subdirectories.
RUN mkdir -p /out/data /out/root/tmp && chmod 1777 /out/root/tmp

# scripts/release_image.sh builds only this stage, from the files of a release.
FROM scratch
COPY --from=build /out/root /
# For backups to S3.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /out/fastqueue /fastqueue
COPY --from=build /out/LICENSES.txt /LICENSES.txt
COPY --from=build --chown=65532:65532 /out/data /data
# The image has no /etc/passwd, so the user is a number.
USER 65532:65532
ENV FASTQUEUE_DATA_DIR=/data
# Also with a read-only root, "auth login" can write there. Its tokens stay in memory, and end with the container or pod.
ENV FASTQUEUE_LOGIN_DIR=/dev/shm
EXPOSE 9080 9081
ENTRYPOINT ["/fastqueue"]
# A single node. compose.yaml and kubernetes.yaml replace this command.
CMD ["serve", "--http-addr=0.0.0.0:9080", "--advertise-http=127.0.0.1:9080"]
