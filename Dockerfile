# docker build --build-arg TIDEMARK_COMMIT="$(git rev-parse --short HEAD)" --tag tidemark .
FROM rust:1.95-bookworm AS build
ARG TIDEMARK_COMMIT
WORKDIR /src
COPY . .
RUN cargo xtask licences --out target/third-party
RUN cargo build --locked --release && strip target/release/tidemark

FROM debian:bookworm-slim
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /src/target/release/tidemark /usr/bin/tidemark
COPY --from=build /src/target/third-party /usr/share/doc/tidemark/third-party
COPY LICENSE /usr/share/doc/tidemark/LICENSE
COPY deploy/docker/start.sh /usr/bin/tidemark-start
# The user id and the directories are those of the apache/kafka image, so that its volumes work here.
# A new volume at one of Bitnami's paths gets the owner of that directory.
RUN install -d -o 1000 -g 0 -m 0770 /var/lib/kafka/data /etc/kafka/secrets /bitnami /bitnami/kafka /bitnami/kafka/data
USER 1000
WORKDIR /var/lib/kafka
VOLUME /var/lib/kafka/data
EXPOSE 9092
CMD ["tidemark-start"]
