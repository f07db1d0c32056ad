package inventory

// Security holds the SSH settings that decide which machine is trusted, and whether it gets the sudo password.
type Security struct {
	KnownHostsPath string
	Insecure       bool
	SudoPassword   bool
}

// With returns the login with these settings for the host and its bastions.
func (s SSH) With(security Security) SSH {
	s.KnownHostsPath, s.Insecure, s.SudoPassword = security.KnownHostsPath, security.Insecure, security.SudoPassword
	if s.Bastion != nil {
		security.SudoPassword = false
		s.Bastion = new(s.Bastion.With(security))
	}
	return s
}

// SameRoute reports whether two logins lead to the same server, through the same bastions or proxy command.
func (s SSH) SameRoute(other SSH) bool {
	switch {
	case s.Address != other.Address, s.Port != other.Port, (s.Proxy == nil) != (other.Proxy == nil), (s.Bastion == nil) != (other.Bastion == nil):
		return false
	case s.Proxy != nil && s.Proxy.ID != other.Proxy.ID:
		return false
	}
	return s.Bastion == nil || s.Bastion.SameRoute(*other.Bastion)
}
