# Builds a Parley image from this directory, for compose.yaml. Debian 13 has the C library that uWebSockets.js needs.
FROM node:26-trixie-slim AS package
# uWebSockets.js is downloaded from GitHub. To build without GitHub, set this to no, or to a directory in this one that has a copy.
ARG WITH_UWS=yes
RUN [ "$WITH_UWS" != yes ] || { apt-get update && apt-get install -y --no-install-recommends ca-certificates git; }
WORKDIR /src
COPY . .
# Installs the versions in the lock file, without running their install scripts, and checks that uWebSockets.js carries a message.
RUN npm run package -- program --to /opt/parley/node_modules --uws "$WITH_UWS"
RUN mkdir /opt/parley/node_modules/.bin && ln -s ../parley/tools/parley.cjs /opt/parley/node_modules/.bin/parley

FROM node:26-trixie-slim
# ffmpeg creates video posters, H.264 renditions and waveforms. For a much smaller image, build with WITH_FFMPEG=no.
ARG WITH_FFMPEG=yes
RUN case "$WITH_FFMPEG" in \
      yes) apt-get update && apt-get install -y --no-install-recommends ffmpeg && rm -r /var/lib/apt/lists/* ;; \
      no) ;; \
      *) echo 'WITH_FFMPEG must be yes or no' >&2; exit 1 ;; \
    esac
# PostgreSQL cannot run as root. The data and the key are stored separately, so that a copy of the data alone cannot be decrypted.
RUN mkdir /data /key && chown node /data /key
COPY --from=package /opt/parley /opt/parley
USER node
WORKDIR /opt/parley
# The WebSocket port is fixed because the server announces it to clients, and a random port would not be published.
ENV PARLEY_HOST=0.0.0.0 PARLEY_GRPC_HOST=0.0.0.0 PARLEY_WS_PORT=8082 PARLEY_DATA_DIR=/data/parley PARLEY_KEY_FILE=/key/parley.key
ENV PATH=/opt/parley/node_modules/.bin:$PATH
VOLUME /data /key
EXPOSE 8080 8081 8082
# The check does not verify the certificate, which is not issued for 127.0.0.1.
HEALTHCHECK --start-period=60s CMD ["node", "-e", "const { env } = process; require(env.PARLEY_TLS_CERT_FILE ? 'node:https' : 'node:http').get({ host: '127.0.0.1', port: env.PARLEY_HTTP_PORT || 8080, path: '/readyz', agent: false, rejectUnauthorized: false }, ({ statusCode }) => process.exit(statusCode === 200 ? 0 : 1))"]
CMD ["node_modules/.bin/parley", "start"]
