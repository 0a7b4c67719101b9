# Six machines for trying GaleLB: replicas lb-0 to lb-2 and nodes node-0 to node-2, reachable by name as lb-0.local and so on.
#
#   NETWORK_CARD=eth0 SSH_KEY_PATH=~/.ssh/id_ed25519.pub vagrant up
#
# NETWORK_CARD is this machine's network card that the machines' second card, eth1, is bridged to; they take addresses by DHCP.
# SSH_KEY_PATH is your SSH key, whose public half the user vagrant accepts.
# GALE_BOX and GALE_BOX_URL select another box than debian/bookworm64 from Vagrant's registry.
#
# The playbooks need ./build.sh package first, and this machine must resolve .local. docs/reference/packages.md has all steps.
#
# Made for VirtualBox. Under libvirt name a bridge, best virbr0, which is that of its network "default". On any other card the machines have macvtaps,
# by which they reach each other and the network, but not this machine: run the playbooks, and ask for pages, on another one of that network.

def required(name, meaning)
  ENV[name].to_s.empty? ? abort("Vagrantfile: #{name} is not set; it is #{meaning}") : ENV[name]
end

# Only what makes or provisions machines needs these; destroy, halt and status do not.
makes_machines = (ARGV & %w[up provision reload validate]).any?
network_card = makes_machines ? required("NETWORK_CARD", "the network card that the machines are bridged to") : ENV["NETWORK_CARD"]
ssh_key_path = makes_machines ? File.expand_path(required("SSH_KEY_PATH", "the path of your public SSH key")) : nil
ssh_key = nil
if ssh_key_path
  # Of a pair, the public half is what the machines are given, whichever was named.
  ssh_key_path += ".pub" if !ssh_key_path.end_with?(".pub") && File.readable?("#{ssh_key_path}.pub")
  abort("Vagrantfile: SSH_KEY_PATH: #{ssh_key_path} cannot be read") unless File.readable?(ssh_key_path)
  ssh_key = File.read(ssh_key_path).strip
  abort("Vagrantfile: SSH_KEY_PATH: #{ssh_key_path} is a private key, and there is no #{ssh_key_path}.pub; the public one is needed") if ssh_key.include?("PRIVATE KEY")
end

Vagrant.configure("2") do |config|
  box, box_url = ENV.values_at("GALE_BOX", "GALE_BOX_URL").map { |value| value unless value.to_s.empty? }
  # Vagrant ignores the address if it has a box of that name already.
  abort("Vagrantfile: GALE_BOX_URL is set without GALE_BOX; that is the name for the box") if box_url && !box
  config.vm.box = box || "debian/bookworm64"
  config.vm.box_url = box_url if box_url
  # A box that has been downloaded needs no registry.
  config.vm.box_check_update = false
  config.vm.synced_folder ".", "/vagrant", disabled: true
  config.ssh.forward_agent = false

  # A bridge is joined; libvirt would put a macvtap on it as on any card.
  network = { bridge: network_card, dev: network_card }
  network[:libvirt__type] = "bridge" if File.directory?("/sys/class/net/#{network_card}/bridge")

  roles = { "lb" => 1024, "node" => 512 }
  roles.each do |role, memory|
    3.times do |number|
      config.vm.define "#{role}-#{number}" do |machine|
        machine.vm.hostname = "#{role}-#{number}"
        machine.vm.network "public_network", **network if network_card
        machine.vm.provider "virtualbox" do |virtualbox|
          virtualbox.memory = memory
          virtualbox.cpus = role == "lb" ? 2 : 1
          # The driver of this card takes XDP programs itself.
          virtualbox.default_nic_type = "virtio"
        end
        machine.vm.provider "libvirt" do |libvirt|
          libvirt.memory = memory
          libvirt.cpus = role == "lb" ? 2 : 1
          # By default its own bridges are refused.
          libvirt.host_device_exclude_prefixes = []
          # Without KVM the machines are emulated, which is slow but works.
          libvirt.driver = "qemu" unless File.exist?("/dev/kvm")
        end

        machine.vm.provision "shell", name: "names", inline: <<~SHELL
          set -eu
          [ -e /sys/class/net/eth1 ] || { echo "The box has no eth1. It must boot with net.ifnames=0." >&2; exit 1; }
          export DEBIAN_FRONTEND=noninteractive
          apt-get update -q
          apt-get install -qy --no-install-recommends avahi-daemon libnss-mdns python3
          # Names are of the bridged card; the first one has the same address on every machine.
          sed -i 's/^#\\?allow-interfaces=.*/allow-interfaces=eth1/' /etc/avahi/avahi-daemon.conf
          systemctl restart avahi-daemon
        SHELL
        if ssh_key
          machine.vm.provision "shell", name: "ssh key", env: { "SSH_KEY" => ssh_key }, inline: <<~SHELL
            set -eu
            keys=/home/vagrant/.ssh/authorized_keys
            grep -qxF "$SSH_KEY" "$keys" || echo "$SSH_KEY" >>"$keys"
          SHELL
        end
        next unless role == "node"

        machine.vm.provision "file", source: "e2e/servers/http_node.py", destination: "/tmp/gale/servers/http_node.py"
        machine.vm.provision "file", source: "e2e/hosts/page.sh", destination: "/tmp/gale/hosts/page.sh"
        machine.vm.provision "shell", name: "page", inline: "bash /tmp/gale/hosts/page.sh"
      end
    end
  end
end
