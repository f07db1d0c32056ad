.PHONY: history
history: toolchain ## Play generated histories on simulated hosts; SEEDS=1-100 selects them, and HISTORY replays one
	go test -vet=off -count=1 -v -timeout 0 ./cmd/internal/simulation -run '^Test$(if $(HISTORY),Replay,Histories)$$'

.PHONY: real-history
real-history: test-deps base-bundle former-bundle ## Play generated histories on local hosts; HISTORY replays one (as root)
	go test -vet=off -count=1 -v -timeout 0 -tags soak ./e2e -run '^TestHistoriesOnRealHosts$$'
