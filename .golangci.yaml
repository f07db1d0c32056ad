# "make lint" runs the linters through .ci/lint, which adds the files in .ci/lint-exempt to the exclusions.
version: "2"
run:
  relative-path-mode: wd
  build-tags: [e2e, long, soak, realclouds, conformance]
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
linters:
  default: standard
  enable: [forbidigo]
  settings:
    staticcheck:
      # The first line is the default. The checks of the second one analyze the code of every dependency, which doubles the time.
      checks: [all, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022,
        -SA4017, -SA4018, -SA4023, -SA5012, -S1011]
    forbidigo:
      forbid:
        - pattern: ^os\.ReadFile$
          msg: use spec.ReadFile or spec.ReadText, which refuse devices and oversized files
  exclusions:
    paths: []
    rules:
      # These packages read the files that a spec or a flag names. The others read only clusterctl's own files.
      - linters: [forbidigo]
        path-except: ^(cmd/internal/(cli|pipeline)|components/addon|phases/(pipeline|workflows|model/kubeadm)|provision/(spec|static))/
      - linters: [forbidigo]
        path: _test\.go$
      # age deprecates all keys that are not post-quantum. Existing states and backups are encrypted for such keys.
      - linters: [staticcheck]
        text: 'SA1019: filippo\.io/age'
