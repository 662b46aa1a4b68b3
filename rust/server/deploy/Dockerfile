# The image of the server. Build it in the unpacked archive for Linux, next to the program:
#   docker build --tag synced --file deploy/Dockerfile .
FROM debian:stable-slim

# The server needs the certificate authorities to fetch token keys over HTTPS.
# hadolint ignore=DL3008
RUN apt-get update \
    && apt-get install --yes --no-install-recommends ca-certificates \
    && rm -rf /var/lib/apt/lists/* \
    && install -d -o 10001 -g 10001 /var/lib/synced

COPY synced /usr/local/bin/
COPY LICENSE THIRD_PARTY_LICENSES.txt /usr/share/doc/synced/

USER 10001:10001
WORKDIR /var/lib/synced
# The keys and the world must outlast the container.
VOLUME /var/lib/synced
ENV SYNCED_API_LISTEN=0.0.0.0:4880
# Players, their fallback over TCP, other servers, and the HTTP API.
EXPOSE 4870/udp 4870/tcp 4970/udp 4880/tcp

# Bash sends the request, so that the image needs no HTTP client.
HEALTHCHECK --interval=5s --timeout=3s --start-period=60s CMD ["bash", "-c", \
    "exec 3<>/dev/tcp/127.0.0.1/4880 && printf 'GET /ready HTTP/1.0\\r\\n\\r\\n' >&3 && read -r _ code _ <&3 && [ \"$code\" = 200 ]"]

ENTRYPOINT ["synced"]
CMD ["serve"]
