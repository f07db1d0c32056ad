package backup

import "encoding/json"

// UnmarshalJSON also accepts the metadata of early releases, which names a single encryption key.
func (r *Record) UnmarshalJSON(data []byte) error {
	type current Record // without this method
	var stored struct {
		current
		EncryptionKey string `json:"encryption"`
	}
	err := json.Unmarshal(data, &stored)
	*r = Record(stored.current)
	if stored.EncryptionKey != "" && len(r.Encryption) == 0 {
		r.Encryption = []string{stored.EncryptionKey}
	}
	return err
}
