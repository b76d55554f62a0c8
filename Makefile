# Short names for the commands in CONTRIBUTING.md. 'make ci BASE=COMMIT' checks what has changed since a commit.
.PHONY: build test lint plan ci ci-all

build:
	go build -o bin/ ./cmd/driftless

test:
	go test ./...

lint:
	tools/lint/run

plan:
	.ci/run --plan $(if $(BASE),--base $(BASE))

ci:
	.ci/run $(if $(BASE),--base $(BASE))

ci-all:
	.ci/run --all
