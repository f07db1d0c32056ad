//go:build realclouds

package realclouds

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/pki"
	"clusterctl/provision"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/event"
)

const publishedKeys = "/dev-issuer/openid/v1/jwks"

func wantParts(t *testing.T, what, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%s lacks %q:\n%s", what, part, text)
		}
	}
}

func (s *simulator) get(t *testing.T, path string) string {
	t.Helper()
	out, err := s.call(http.MethodGet, path, "", nil)
	must(t, err)
	return string(out)
}

// changePool creates the pool gpu in its first zone, and then changes it. inPlace returns more edits that need no new host.
func changePool(t *testing.T, s *simulator, i infrastructure, zone, otherZone string, inPlace func() []string) {
	i.converge(t)
	first, second := s.instance(t, "dev-gpu-1"), s.instance(t, "dev-gpu-2")
	if first.Zone != zone || second.Zone != zone || first.Tags["team"] != "ml" || !strings.Contains(first.Identity, "gpu") {
		t.Errorf("the pool's hosts are %+v and %+v", first, second)
	}
	wantParts(t, "the list of disks", fmt.Sprint(first.Disks), ":100", ":30")
	wantParts(t, "the user data", string(first.UserData)+first.Metadata["startup-script"], base64.StdEncoding.EncodeToString([]byte("#!/bin/sh\necho pool")))
	if web := s.instance(t, "dev-web-1"); web.Zone != otherZone || web.Tags["team"] != "" || !strings.HasPrefix(web.Identity, "site") {
		t.Errorf("the other pool's host is %+v", web)
	}

	t.Log("other zone, changed tag, new service account key, one more service account")
	i.edit(t, append(inPlace(), "["+zone+"]", "["+otherZone+"]", "team: ml", "team: ai", "[api]", "[api, worker]")...)
	must(t, i.keys.Introduce(pki.ServiceAccountKeys, "", time.Now(), rand.Reader))
	i.converge(t)
	if now := s.instance(t, "dev-gpu-1"); now.ID != first.ID || now.Tags["team"] != "ai" {
		t.Errorf("%s became %+v", first.ID, now)
	}

	t.Log("one disk fewer, on one host")
	i.edit(t, "- {name: cache", "# {name: cache")
	must(t, i.Discard(t.Context(), i.load(t), "dev-gpu-1", event.Discard))
	_, err := i.Ensure(t.Context(), i.load(t), event.Discard)
	must(t, err)
	if replaced, kept := s.instance(t, "dev-gpu-1"), s.instance(t, "dev-gpu-2"); replaced.Zone != otherZone || len(replaced.Disks) != len(first.Disks)-1 || kept.ID != second.ID || len(kept.Disks) != len(first.Disks) {
		t.Errorf("the replaced host is %+v, and the other is %+v", replaced, kept)
	}
	changes, err := i.Preview(t.Context(), i.load(t))
	must(t, err)
	got := slices.DeleteFunc(changes, func(c provision.Change) bool { return c.Verb == provision.Keep })
	want := provision.Change{Verb: provision.Replace, Kind: "host", Name: "dev-gpu-2",
		Detail: "dataDisks, deletes data disk models (100 GiB at /mnt/models), deletes data disk cache (30 GiB at /mnt/cache)"}
	if !slices.Equal(got, []provision.Change{want}) {
		t.Errorf("plan %+v, want %+v", got, want)
	}
}

// removePool removes the pool gpu. The text from access must have its identity until its hosts are deleted.
func removePool(t *testing.T, s *simulator, i infrastructure, access func() string) {
	identity := s.instance(t, "dev-gpu-1").Identity
	i.edit(t, ", {name: gpu, replicas: 2}", "", i.text[strings.Index(i.text, "- name: gpu"):], "")
	_, err := i.Ensure(t.Context(), i.load(t), event.Discard)
	must(t, err)
	wantParts(t, "the access during the drain", access(), identity)
	wantParts(t, "the account during the drain", fmt.Sprint(s.account(t).Resources), identity)
	must(t, i.Prune(t.Context(), i.load(t), event.Discard))
	if left := fmt.Sprint(access(), s.account(t).Resources); strings.Contains(left, "gpu-") {
		t.Errorf("the pool is left in %s", left)
	}
}

func TestAWSPools(t *testing.T) {
	t.Parallel()
	s := startAWS(t)
	defer checkAWSRequests(t, s)
	s.query(t, "iam", "CreateInstanceProfile&InstanceProfileName=site", "Arn")
	const document = `{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}]}`
	before, i, group := s.account(t).Resources, newInfrastructure(t, s, newSpec(t, s.dir, "aws-pools.yaml", "DOCUMENT", document)), ""
	changePool(t, s, i, "eu-central-1b", "eu-central-1a", func() []string {
		_, err := s.call(http.MethodPut, "/dev-issuer/.well-known/openid-configuration", "overwritten", http.Header{
			"Authorization": {"AWS4-HMAC-SHA256 Credential=admin/20260101/eu-central-1/s3/aws4_request, SignedHeaders=host, Signature=0"},
		})
		must(t, err)
		group = s.query(t, "ec2", "CreateSecurityGroup&GroupName=site&GroupDescription=site&VpcId="+s.instance(t, "dev-gpu-1").Network.VPC, "groupId")
		return []string{"Groups: []", "Groups: [" + group + "]"}
	})
	keys, err := i.keys.ServiceAccountKeySet()
	must(t, err)
	wantParts(t, "the bucket", s.get(t, publishedKeys)+s.get(t, "/dev-issuer/.well-known/openid-configuration"), keys, `"issuer":"https://dev-issuer.s3.eu-central-1.amazonaws.com"`)
	wantParts(t, "the list of security groups", fmt.Sprint(s.instance(t, "dev-gpu-1").Groups), group)
	removePool(t, s, i, func() string { return fmt.Sprint(s.account(t).Instances) })
	s.query(t, "ec2", "DeleteSecurityGroup&GroupId="+group, "[rR]equestId")
	must(t, i.Destroy(t.Context(), i.load(t), event.Discard))
	s.wantResources(t, before)
}

func TestGCPPools(t *testing.T) {
	t.Parallel()
	s := startGCP(t)
	i := newInfrastructure(t, s, newSpec(t, s.dir, "gcp-pools.yaml"))
	changePool(t, s, i, "europe-west3-b", "europe-west3-a", func() []string { return []string{"[training]", "[training, egress]"} })
	wantParts(t, "the instance", s.get(t, "/projects/my-project/zones/europe-west3-b/instances/dev-gpu-2"), "nvidia-tesla-t4", `"enableSecureBoot": false`, "training", "egress")
	inv, err := i.Inventory(t.Context(), i.load(t))
	must(t, err)
	keys, err := i.keys.ServiceAccountKeySet()
	must(t, err)
	provider := s.get(t, "/projects/my-project/"+strings.TrimPrefix(inv.OIDCProvider, "projects/123456/"))
	wantParts(t, "the OIDC provider", provider, regexp.MustCompile(`[-\w]{40,}`).FindAllString(keys, -1)...)
	policy, err := s.call(http.MethodPost, "/projects/my-project:getIamPolicy", "", nil)
	must(t, err)
	wantParts(t, "the project's policy", string(policy), "principal://iam.googleapis.com/"+strings.Replace(inv.OIDCProvider, "providers/kubernetes", "subject/system:serviceaccount:shop:worker", 1))
	removePool(t, s, i, func() string { return s.get(t, "/projects/my-project/global/firewalls/dev-cp-tcp-6443-worker") })
	must(t, i.Destroy(t.Context(), i.load(t), event.Discard))
	s.wantResources(t, []string{})
	documented := readRole(t, "../../docs/gcp-role.yaml")
	report(t, slices.DeleteFunc(checkGCPRequests(t, s), func(p string) bool {
		return slices.Contains(documented, p) || strings.Contains(p, ".workloadIdentityPools.")
	}))
}

// TestDataDisksAreFormattedOnce runs the first-boot script on loop devices, in a mount namespace that has no other disk.
func TestDataDisksAreFormattedOnce(t *testing.T) {
	dir := t.TempDir()
	c := layout.Cluster{Spec: newSpec(t, dir, "gcp-pools.yaml", "sizeGiB: 100", "sizeGiB: 30").load(t), Machines: []layout.Machine{{Name: "host", Pool: "gpu"}}}
	const scenario = `truncate -s 30G models cache; : >fstab; mkdir dev bin; ln -s /bin/true bin/udevadm; PATH=$PWD/bin:$PATH
models=$(losetup --find --show models); trap 'losetup --detach $models $cache' EXIT; cache=$(losetup --find --show cache)
mount -t tmpfs none dev; cp -a /dev/null /dev/urandom $models $cache dev; mount --bind dev /dev; mount -t tmpfs none /mnt; mount --bind fstab /etc/fstab
mkdir -p /dev/disk/by-id; ln -s $models /dev/disk/by-id/google-data-models; ln -s $cache /dev/disk/by-id/google-data-cache
mkswap --quiet $cache; sh -c "$1" || echo "refused: $(blkid -p -o value -s TYPE $cache)"
echo kept >/mnt/models/file; umount /mnt/models; wipefs --quiet --all $cache
sh -c "$1"; sh -c "$1"
findmnt --source $models --mountpoint /mnt/models; findmnt --source $cache --mountpoint /mnt/cache
echo "$(cat /mnt/models/file), $(grep -c LABEL /etc/fstab) lines"`
	cmd := exec.CommandContext(t.Context(), "unshare", "--mount", "sh", "-ec", scenario, "sh", c.DataDiskScript("host"))
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	wantParts(t, "the output", string(out), "data-cache: need one empty disk of 30 GiB, found: none", "refused: swap", "kept, 2 lines")
	must(t, err)
}
