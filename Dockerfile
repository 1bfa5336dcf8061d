# Builds a Parley image from this directory, for compose.yaml. Debian 13 has the C library that the optional uWebSockets.js needs.
FROM node:24-trixie-slim AS package
WORKDIR /src
COPY . .
RUN npm pack

FROM node:24-trixie-slim
# PostgreSQL cannot run as root. The data and the key are stored separately, so that a copy of the data alone cannot be decrypted.
RUN mkdir /opt/parley /data /key && chown node /opt/parley /data /key
USER node
WORKDIR /opt/parley
COPY --from=package /src/parley-*.tgz parley.tgz
RUN npm install ./parley.tgz && rm parley.tgz
# The WebSocket port is fixed because the server announces it to clients, and a random port would not be published.
ENV PARLEY_HOST=0.0.0.0 PARLEY_GRPC_HOST=0.0.0.0 PARLEY_WS_PORT=8082 PARLEY_DATA_DIR=/data/parley PARLEY_KEY_FILE=/key/parley.key
ENV PATH=/opt/parley/node_modules/.bin:$PATH
VOLUME /data /key
EXPOSE 8080 8081 8082
HEALTHCHECK --start-period=60s CMD ["node", "-e", "fetch(`http://127.0.0.1:${process.env.PARLEY_HTTP_PORT ?? 8080}/readyz`).then(({ ok }) => process.exit(ok ? 0 : 1))"]
CMD ["node_modules/.bin/parley", "start"]
