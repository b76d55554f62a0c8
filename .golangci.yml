# What the linters look for, and why what is left out is left out.
# Run by tools/lint/run, which pins their version in tools/lint/go.mod.
version: "2"

linters:
  default: none
  enable:
    # Bugs.
    - bidichk            # characters that make code read otherwise than it compiles
    - bodyclose
    - copyloopvar
    - durationcheck      # a duration times a duration
    - errcheck
    - errorlint          # errors compared or asserted without errors.Is and errors.As
    - gocheckcompilerdirectives
    - govet
    - ineffassign
    - makezero
    - nilerr
    - predeclared
    - reassign
    - rowserrcheck
    - staticcheck
    - unused
    - wastedassign
    # Style: what the language's own documents recommend.
    - errname
    - misspell
    - modernize
    - nakedret
    - nolintlint
    - revive
    - unconvert
    - unparam
    - usestdlibvars
    # The laws that a linter can keep (internal/harness/checks/laws keeps the rest).
    - depguard
    - forbidigo

  settings:
    depguard:
      rules:
        randomness:
          files: [$all]
          deny:
            - pkg: math/rand$
              desc: use math/rand/v2 with a seed that is printed, or draw from the decision tape
        the-simulator-is-deterministic:
          files: ["**/sim/*.go", "**/sim/internal/**", "!$test"]
          deny:
            - pkg: math/rand/v2
              desc: every choice is drawn from the decision tape
            - pkg: crypto/rand
              desc: every choice is drawn from the decision tape
            - pkg: log
              desc: a run is told by its events and its explanation
        structured-logs:
          files: ["**/server/**", "**/client/**"]
          deny:
            - pkg: log$
              desc: use log/slog
    errcheck:
      check-type-assertions: true
      exclude-functions: [fmt.Fprint, fmt.Fprintf, fmt.Fprintln] # to a terminal or a buffer
    forbidigo:
      forbid:
        - pattern: ^synctest\.Test$
          msg: use internal/harness/virtualtime, so that CI does not retry the test
    govet:
      enable-all: true
      disable:
        - fieldalignment # fields stand in the order in which they are explained
        - shadow         # err in an inner scope is ordinary Go
    nakedret:
      max-func-lines: 0
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: blank-imports
        - name: context-as-argument
        - name: context-keys-type
        - name: dot-imports
        - name: error-naming
        - name: error-return
        - name: error-strings
        - name: errorf
        - name: exported
          arguments: [checkPrivateReceivers, sayRepetitiveInsteadOfStutters]
        - name: increment-decrement
        - name: indent-error-flow
          arguments: [preserveScope]
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: redefines-builtin-id
        - name: superfluous-else
          arguments: [preserveScope]
        - name: time-naming
        - name: unexported-return
        - name: unreachable-code
        - name: use-any
        - name: var-declaration
        - name: var-naming
          arguments:
            - []
            - []
            - - skip-package-name-checks: true # client, server and trace are the right words
    staticcheck:
      checks:
        - all
        - -QF* # rewrites that are a matter of taste
    unparam:
      check-exported: false

  exclusions:
    generated: strict
    rules:
      # A test that ignores an error on its way out, or keeps a parameter for its readers.
      - path: _test\.go
        linters: [errcheck, unparam]

formatters:
  enable: [gofumpt]
  settings:
    gofumpt:
      module-path: github.com/driftless-raft/driftless

issues:
  max-issues-per-linter: 0
  max-same-issues: 0

run:
  build-tags: [slow]
  timeout: 10m
  modules-download-mode: readonly
