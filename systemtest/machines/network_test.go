//go:build system

package machines

import (
	"fmt"
	"strings"

	"github.com/fastqueue/fastqueue/systemtest/sandbox"
)

// programs are what every test here needs.
var programs = []string{"ip", "iptables", "dnsmasq", "unshare", "hostname", "getent", "openssl"}

var (
	names       = []string{"n1", "n2", "n3"}
	nameServers = []string{"10.77.0.1", "10.77.0.2"}
)

// network is the router. Its device for each machine is called to-NAME.
type network struct{ shell *sandbox.Shell }

func startNetwork(shell *sandbox.Shell) network {
	shell.T.Helper()
	shell.Run(fmt.Sprintf(`echo 1 >/proc/sys/net/ipv4/ip_forward
		for n in %s; do
			subnet=10.77.${n#n}
			ip netns add $n
			ip link add to-$n up type veth peer name eth0 netns $n
			ip address add $subnet.1/24 dev to-$n
			printf '%%s\n' 'link set lo up' 'link set eth0 up' "address add $subnet.2/24 dev eth0" \
				"route add default via $subnet.1" | ip -netns $n -batch -
			echo "$subnet.2 $n" | tee --append /etc/hosts >>/run/names
			mkdir -p /etc/netns/$n
			printf '127.0.0.1 localhost\n127.0.1.1 %%s\n' $n >/etc/netns/$n/hosts # as on Debian
			printf 'nameserver %%s\n' %[2]s >/etc/netns/$n/resolv.conf
		done
		for address in %[2]s; do
			ip address add $address dev lo
			dnsmasq --conf-file=/dev/null --user=root --no-resolv --no-hosts --local=/#/ --addn-hosts=/run/names \
				--bind-interfaces --listen-address=$address --pid-file=
		done`, strings.Join(names, " "), strings.Join(nameServers, " ")))
	return network{shell}
}

// on returns a command that becomes a program on a machine, in the directory with its name.
func on(machine, command string) string {
	return fmt.Sprintf(`cd %s && exec ip netns exec %[1]s unshare --uts bash -ec 'hostname %[1]s; exec env %s'`, machine, command)
}

// unplug cuts a machine off from the other machines and from the clients.
func (n network) unplug(machine string) {
	n.shell.Run(fmt.Sprintf(`iptables --append INPUT --in-interface to-%s --jump DROP
		iptables --append FORWARD --in-interface to-%[1]s --jump DROP
		ip netns exec %[1]s iptables --append INPUT --in-interface eth0 --jump DROP`, machine))
}

// sever breaks the link between two machines. Clients still reach both.
func (n network) sever(a, b string) {
	n.shell.Run(fmt.Sprintf(`iptables --append FORWARD --in-interface to-%s --out-interface to-%s --jump DROP
		iptables --append FORWARD --in-interface to-%[2]s --out-interface to-%[1]s --jump DROP`, a, b))
}

// lowerMTU lets only small packets through to a machine. A firewall drops the ICMP messages that
// would tell the senders.
func (n network) lowerMTU(machine string) {
	n.shell.Run(fmt.Sprintf(`iptables --append OUTPUT --protocol icmp --jump DROP
		ip link set to-%s mtu 1400`, machine))
}

// silence lets name servers ignore all questions.
func (n network) silence(servers ...string) {
	for _, server := range servers {
		n.shell.Run("iptables --append INPUT --destination " + server + " --jump DROP")
	}
}

// heal ends all faults.
func (n network) heal() {
	n.shell.Run(fmt.Sprintf(`iptables --flush
		for n in %s; do ip netns exec $n iptables --flush; ip link set to-$n mtu 1500; done`, strings.Join(names, " ")))
}
