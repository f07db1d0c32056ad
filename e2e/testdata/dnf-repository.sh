# Makes dnf the only package manager of a Debian 13 host, with a repository on its own disk.
set -eu
umask 022
rm /usr/bin/apt-get
printf '[main]\nenabled=0\n' >/etc/dnf/plugins/local.conf # This plugin adds a repository that has no key.
mkdir -p /etc/rpm /etc/dnf/vars /etc/yum.repos.d /srv/rpms
echo '%_dbpath /var/lib/rpm' >/etc/rpm/macros
echo 13 >/etc/dnf/vars/releasever
printf '[local]\nname=local\nbaseurl=file:///srv/rpms\ngpgcheck=0\n' >/etc/yum.repos.d/local.repo
for name in first second slow linux-firmware; do
  cat >/tmp/package.spec <<END
Name: $name
Version: 1
Release: 1
Summary: Test package
License: none
BuildArch: noarch
%description
%install
install -D /dev/null %{buildroot}/usr/share/rpms/$name
%files
/usr/share/rpms/$name
END
  [ $name != slow ] || printf '%%post -p <lua>\nos.execute("touch /run/slow; sleep 30")\n' >>/tmp/package.spec
  rpmbuild --quiet -bb --define '_rpmdir /srv/rpms' --define '__os_install_post %{nil}' /tmp/package.spec
done
createrepo_c --quiet /srv/rpms
