# Starts the cluster, or changes it one host at a time. The hosts need Python.
#   cargo xtask secrets @CLUSTER@
#   ansible-playbook -i generated/@CLUSTER@/hosts/inventory.yml generated/@CLUSTER@/hosts/playbook.yml
# The first start needs `-e first_start=true`.
---
- name: Copy the files, and verify that the hosts can apply them
  hosts: all
  become: true
  gather_facts: false
  any_errors_fatal: true
  check_mode: false
  tasks:
    # Migrations and the checks of a store run on one host each, and would be skipped with it.
    - name: Refuse to leave hosts out
      vars:
        absent: "{{ groups['all'] | difference(ansible_play_hosts_all) | sort }}"
      ansible.builtin.fail:
        msg: >-
          Nothing was changed, because this playbook needs every host, and `--limit` leaves out {{ absent | join(', ') }}.
          To deploy while hosts are down, run `cargo xtask rollout @CLUSTER@ --without {{ absent | join(' --without ') }}`.
      when: absent | length > 0
    - name: Look for an earlier deployment
      ansible.builtin.stat:
        path: "@STATE@/applied"
      register: applied
    # Each run has a folder of its own, so that two runs cannot mix their files. A younger one may belong to a run that is under way.
    - name: Copy the folder of the host
      vars:
        names: "@NAMES@"
        pack: >-
          cd {{ playbook_dir | quote }} && test -d {{ inventory_hostname | quote }} &&
          tar -czf - {{ names }} -C .. settings.txt -C hosts/{{ inventory_hostname | quote }} . | base64
      ansible.builtin.shell:
        cmd: |
          set -eo pipefail
          install -d -m 700 @STATE@
          find @STATE@ -maxdepth 1 -name 'incoming.*' -mtime +0 -exec rm -rf {} +
          cd "$(mktemp -d @STATE@/incoming.XXXXXX)"
          base64 -d | tar --no-same-owner -xzf -
          touch .
          pwd
        executable: /bin/bash
        stdin: "{{ lookup('ansible.builtin.pipe', pack) }}"
      register: incoming
      changed_when: false
      no_log: true
    - name: Tell a first start from a change
      vars:
        deployed: "{{ ansible_play_hosts | map('extract', hostvars, ['applied', 'stat', 'exists']) | select | list }}"
        is_first: "{{ deployed | length == 0 }}"
      ansible.builtin.set_fact:
        apply_sh: sh {{ incoming.stdout }}/apply.sh {{ '--first-start' if is_first else '' }}
        deployed_hosts: "{{ [] if is_first else groups['all'] }}"
    - name: Refuse to start empty unless that is asked for
      ansible.builtin.fail:
        msg: >-
          No host runs @CLUSTER@, so its stores would start empty. If it has never run, add `-e first_start=true`.
          To move its data here, run `cargo xtask rollout @CLUSTER@ --from OLD_HOST`.
          If the old hosts are lost, run `cargo xtask restore @CLUSTER@ --site`.
      when: deployed_hosts | length == 0 and not first_start | default(false) | bool
    - name: Verify that the change needs no rollout
      ansible.builtin.command: "{{ apply_sh }} verify"
      changed_when: false
    - name: Check that the stores can spare a member
      ansible.builtin.command: sh @HOME@/apply.sh check
      when: applied.stat.exists
      changed_when: false
      tags: precheck

- name: Set up the systems
  hosts: all
  become: true
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Install packages, system files and the firewall
      ansible.builtin.command: "{{ apply_sh }} system"
      register: system
      changed_when: "'changed: ' in system.stdout"
      failed_when: system.rc not in [0, 75]
    - name: Open a new connection
      ansible.builtin.meta: reset_connection
    - name: Confirm the new firewall rules
      ansible.builtin.command: "{{ apply_sh }} system"
      when: system.rc | default(0) == 75
      changed_when: true

- name: Get the images
  hosts: all
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Pull or build the images, and validate the configuration
      vars:
        passwords: "@PASSWORDS@"
        secrets: "{{ lookup('ansible.builtin.file', playbook_dir ~ '/../.env') if passwords else '' }}"
      ansible.builtin.command:
        cmd: "{{ apply_sh }} images"
        stdin: "{{ secrets.splitlines() | select('match', '(' ~ passwords ~ ')=') | join('\n') }}"
      changed_when: false
      no_log: "{{ passwords | length > 0 }}"

- name: Update the stores
  hosts: all
  become: true
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Install the files, and start, reload or restart the stores
      ansible.builtin.command: "{{ apply_sh }} stores"
      register: stores
      changed_when: "'changed: ' in stores.stdout"
    - name: Wait until the stores can spare the next member
      ansible.builtin.command:
        cmd: sh @HOME@/apply.sh check
        removes: "@HOME@/apply.sh"
      delegate_to: "{{ item }}"
      loop: "{{ deployed_hosts }}"
      when: stores.stdout | default('') is search('starts|reloads')
      changed_when: false

- name: Migrate
  hosts: all
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Wait for the stores
      ansible.builtin.command: "{{ apply_sh }} check"
      changed_when: false
    - name: Run the migrations
      ansible.builtin.command: "{{ apply_sh }} migrations"
      register: migrations
      changed_when: "'changed: ' in migrations.stdout"
      throttle: 1
    - name: Start and set up new instances before any edge learns of them
      ansible.builtin.command: "{{ apply_sh }} setup"
      register: setup
      changed_when: "'changed: ' in setup.stdout"

- name: Update the services
  hosts: all
  become: true
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Start, reload or restart applications, edges and collectors of metrics
      ansible.builtin.command: "{{ apply_sh }} services"
      register: services
      changed_when: "'changed: ' in services.stdout"

- name: Finish
  hosts: all
  become: true
  gather_facts: false
  tasks:
    - name: Delete the copy
      ansible.builtin.file:
        path: "{{ incoming.stdout }}"
        state: absent
      changed_when: false
      check_mode: false
    - name: Wait for the checks of all components
      ansible.builtin.command: sh @HOME@/apply.sh check-all
      changed_when: false
