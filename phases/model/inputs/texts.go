package inputs

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/cert"

	"clusterctl/components"
	"clusterctl/components/kubernetes"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// textsOf reads what a spec needs and does not hold. A missing one is an error that names the field; passwords are none
// where hosts may keep what they have. It skips the missing secrets.
func textsOf(s *spec.Cluster, getenv func(string) string, keep bool, placeholders components.Texts, missing ...components.HostSecret) (components.Texts, error) {
	if u := s.Spec.Etcd.BackupUpload; u != nil && u.AccessKeyID != "" && u.AccessKeyID == getenv("AWS_ACCESS_KEY_ID") {
		return nil, remedy.With(remedy.Refuse("%s: spec.etcd.backupUpload.accessKeyID: must differ from your AWS_ACCESS_KEY_ID, because the upload key is stored on the hosts",
			s.Origin("spec.etcd.backupUpload.accessKeyID")), remedy.Do("create a separate key for uploads"))
	}
	out := components.Texts{}
	for e, field := range s.NeededTexts() {
		if keep && e.Variable != "" && getenv(e.Variable) == "" {
			continue
		}
		if slices.ContainsFunc(missing, func(secret components.HostSecret) bool { return secret.Field == field.String() }) {
			continue
		}
		if text, replaced := placeholders[e]; replaced {
			out[e] = text
			continue
		}
		text, err := TextOf(s, e, getenv)
		if err == nil {
			err = serves(field.String(), text)
		}
		if err == nil {
			err = s.CheckHostSource(field, text)
		}
		if err != nil {
			return nil, s.Refuse(field.String(), err)
		}
		out[e] = text
	}
	return out, nil
}

// serves holds a text to what its field is for: a program on a host would find out at its start, and end.
func serves(field string, text []byte) error {
	switch field[strings.LastIndex(field, ".")+1:] {
	case "caPath", "imageProxyCAPath", "certificateAuthorityPath", "caFile":
		if _, err := cert.ParseCertsPEM(text); err != nil {
			return remedy.With(errors.New("there is no certificate in the file"), remedy.Do("specify a PEM file with the CA certificate"))
		}
	case "auditPolicyPath":
		return kubernetes.CheckAuditPolicy(text)
	case "admissionConfigPath":
		return kubernetes.CheckAdmissionConfig(text)
	case "schedulerConfigPath":
		return kubernetes.CheckSchedulerConfig(text)
	case "configPath":
		config, err := clientcmd.Load(text)
		if err != nil {
			return remedy.With(fmt.Errorf("not a valid kubeconfig: %w", err), remedy.Do("provide a kubeconfig that points to the webhook"))
		}
		used := config.Contexts[config.CurrentContext]
		if used == nil || config.Clusters[used.Cluster] == nil {
			return remedy.With(errors.New("the kubeconfig has no current context with a valid cluster"), remedy.Do("set current-context to a context that references a cluster"))
		}
		user := config.AuthInfos[used.AuthInfo]
		if config.Clusters[used.Cluster].CertificateAuthority != "" || user != nil && user.ClientCertificate+user.ClientKey+user.TokenFile != "" {
			return remedy.With(errors.New("the kubeconfig references local files that do not exist on the hosts"), remedy.Do("use a copy with the files embedded").RunScript("kubectl config view --flatten --kubeconfig FILE > COPY"))
		}
	}
	return nil
}

// TextOf reads one text that a spec names.
func TextOf(s *spec.Cluster, e spec.Elsewhere, getenv func(string) string) ([]byte, error) {
	if e.Variable != "" {
		if text := getenv(e.Variable); text != "" {
			return []byte(text), nil
		}
		return nil, remedy.With(fmt.Errorf("environment variable %s is not set", e.Variable), remedy.Do("export %s", e.Variable))
	}
	text, err := s.ReadNamed(e.Path)
	if err != nil {
		return nil, err
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, errors.New(e.Path + " is empty")
	}
	return text, nil
}

// etcdTexts are those by which an external etcd is asked, also where nothing is installed. What cannot be read is omitted:
// who asks says so.
func etcdTexts(s *spec.Cluster) components.Texts {
	out := components.Texts{}
	var paths []string
	if e := s.Spec.Etcd.External; e != nil {
		paths = []string{e.CAFile, e.CertFile, e.KeyFile}
	}
	if upload := s.Spec.Etcd.BackupUpload; upload != nil && upload.SecretAccessKeyPath != "" { // A rotation of certificates updates the uploader's record.
		paths = append(paths, upload.SecretAccessKeyPath)
	}
	for _, path := range paths {
		from := spec.Elsewhere{Path: path}
		if text, err := TextOf(s, from, os.Getenv); err == nil {
			out[from] = text
		}
	}
	return out
}

// SpecFiles returns the content of the files that a spec names, without the secrets of the environment.
func SpecFiles(s *spec.Cluster) (components.Texts, error) {
	return textsOf(s, func(string) string { return "" }, true, nil)
}
