# golangci-lint v2. A modest set: each linter here has to find defects, not tastes.
version: "2"

run:
  timeout: 10m
  tests: true

linters:
  default: none
  enable:
    - errcheck
    - govet
    - ineffassign
    - misspell
    - revive
    - staticcheck
    - unused
  settings:
    misspell: {}
    revive:
      severity: warning
      rules:
        - {name: context-as-argument}
        - {name: error-return}
        - {name: error-strings}
        - {name: errorf}
        # Comments are required by review, not in one form: "Keep: nothing to change." says what it should.
        - {name: increment-decrement}
        - {name: indent-error-flow}
        - {name: receiver-naming}
        - {name: superfluous-else}
        - {name: unreachable-code}
        - {name: var-declaration}
    staticcheck:
      checks: ["all", "-ST1000", "-ST1003", "-ST1016", "-ST1020", "-ST1021", "-ST1022", "-QF1001", "-QF1008"]
  exclusions:
    presets: [std-error-handling]
    rules:
      # What a test does not check it does not promise; its assertions are what counts.
      - {path: _test\.go, linters: [errcheck]}

issues:
  max-issues-per-linter: 0
  max-same-issues: 0

formatters:
  enable: [gofmt]
