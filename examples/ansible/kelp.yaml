# Installs kelp on the hosts of inventory.yaml. Put install.sh and the binary kelp into the directory
# "files" next to this file. docs/reference/install.md lists the variables.
- name: Prepare the machines
  hosts: servers:agents
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Look for an existing cluster
      ansible.builtin.stat: {path: /etc/kelp/identity.json}
      register: kelp_identity

    - name: Refuse to create a second cluster
      ansible.builtin.fail:
        msg: This machine is in a cluster, but the first server is not. See docs/recover.md.
      when:
        - kelp_identity.stat.exists
        - not hostvars[groups.servers[0]].kelp_identity.stat.exists | default(true)

    - name: Install packages
      ansible.builtin.apt: {name: [nftables, iproute2, kmod, openssl], cache_valid_time: 86400}
      tags: packages

    - name: Copy install.sh and the binary
      ansible.builtin.copy: {src: files/, dest: /opt/kelp-install/, mode: "0644"}

- name: Install kelp
  hosts: servers:agents
  become: true
  gather_facts: false
  serial: 1 # the servers first; a restart of one keeps the quorum
  vars:
    first: "{{ groups.servers[0] }}"
    kelp_role: "{{ 'server' if inventory_hostname in groups.servers else 'agent' }}"
    join:
      KELP_URL: "{{ kelp_url | default('https://' ~ hostvars[first].ansible_host | default(first) ~ ':6443') }}"
      KELP_TOKEN_FILE: /etc/kelp/token # Ansible puts variables on a command line
  tasks:
    - name: Give the machine its token
      when: inventory_hostname != first
      block:
        - name: Read the token
          ansible.builtin.slurp:
            src: /var/lib/kelp/server/{{ 'token' if kelp_role == 'server' else 'agent-token' }}
          delegate_to: "{{ first }}"
          register: token
          no_log: true

        - name: Create /etc/kelp
          ansible.builtin.file: {path: /etc/kelp, state: directory}

        - name: Write the token
          ansible.builtin.copy: {content: "{{ token.content | b64decode }}", dest: /etc/kelp/token, mode: "0600"}
          no_log: true

    - name: Run install.sh
      ansible.builtin.command:
        argv: "{{ ['sh', 'install.sh', kelp_role] + kelp_flags | default([]) }}"
        chdir: /opt/kelp-install
      environment:
        - "{{ kelp_install | default({'INSTALL_KELP_BIN': 'kelp'}) }}"
        - "{{ {} if inventory_hostname == first else join }}"
      register: result
      changed_when: "'nothing was changed' not in result.stderr"

    - name: Put the volumes on btrfs
      when: kelp_volume_setup is defined
      block:
        - name: Install btrfs-progs
          ansible.builtin.apt: {name: btrfs-progs, cache_valid_time: 86400}
          tags: packages

        - name: Run kelp volume setup
          ansible.builtin.command:
            argv: "{{ ['kelp', 'volume', 'setup', '--yes'] + kelp_volume_setup }}"
          register: result
          changed_when: "'Nothing was changed' not in result.stdout"
