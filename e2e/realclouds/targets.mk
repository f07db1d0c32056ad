REAL_CLOUDS          = $(TOOLS_DIR)real-clouds
REAL_CLOUDS_PACKAGES = terraform-provider-aws=5.100.0 terraform-provider-google=7.11.0 moto=5.1.22
# The generated cloud SDKs are huge, and their speed does not matter here.
UNOPTIMIZED_SDKS     = $(foreach path,github.com/aws/aws-sdk-go-v2/service google.golang.org/api github.com/GoogleCloudPlatform,-gcflags='$(path)/...=-N -l -dwarf=false')

.PHONY: real-clouds
real-clouds: test-deps cloud-init build pulumi ## Test AWS and GCP with the real Terraform providers, cloud controllers and CSI drivers against simulated APIs (needs root and micromamba); RUN selects tests
	@go run ./e2e/suite -list -run '$(value RUN)' realclouds >/dev/null
	@grep -qsxF '$(REAL_CLOUDS_PACKAGES)' "$(REAL_CLOUDS)/packages" || { \
	  command -v micromamba >/dev/null || { echo "micromamba is not installed: it provides the Terraform providers and moto" >&2; exit 1; }; \
	  micromamba create -q -y -p "$(REAL_CLOUDS)/env" -c conda-forge $(REAL_CLOUDS_PACKAGES); \
	  echo '$(REAL_CLOUDS_PACKAGES)' >"$(REAL_CLOUDS)/packages"; }
	@[ -x "$(REAL_CLOUDS)/seaweedfs/bin/weed" ] || micromamba create -q -y -p "$(REAL_CLOUDS)/seaweedfs" -c conda-forge seaweedfs=4.18
	$(CLI) bundle build --kubernetes $(KUBERNETES) --with aws,autoscaler
	go build -C e2e/realclouds/bridge -ldflags '-s -w' -o "$(REAL_CLOUDS)/bridge" .
	go build -C e2e/realclouds/testdata/drivers $(UNOPTIMIZED_SDKS) -ldflags '-s -w -X main.version=test' -o "$(REAL_CLOUDS)/drivers/" tool ./...
	go mod download -C provision/cloud/engine/build google.golang.org/api
	go test -vet=off -tags realclouds -count=1 -run TestImageBoots ./e2e/realclouds
	unshare --net sh -c 'ip link set lo up && go test -vet=off -tags realclouds -count=1 -v -parallel 4 -timeout 60m -skip TestImageBoots -run "$$0" ./e2e/realclouds' '$(value RUN)'
