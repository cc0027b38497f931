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
  vars:
    ask_git: sh {{ (playbook_dir ~ '/commit.sh') | quote }}
    is_first: "{{ inventory_hostname == ansible_play_hosts[0] }}"
  tasks:
    - name: Look for an earlier deployment
      ansible.builtin.stat:
        path: "@STATE@/applied"
      register: applied
      ignore_unreachable: true
      any_errors_fatal: false
    # The checks of a store run on one host, and would be skipped with it.
    - name: Refuse to leave hosts out
      vars:
        present: "{{ ansible_play_hosts | map('extract', hostvars) | selectattr('applied.stat', 'defined') | map(attribute='inventory_hostname') }}"
        absent: "{{ groups['all'] | difference(present) | sort }}"
      ansible.builtin.fail:
        msg: >-
          Nothing was changed, because this playbook needs every host. These do not answer, or `--limit` leaves them out: {{ absent | join(', ') }}.
          To deploy while hosts are down, run `cargo xtask rollout @CLUSTER@ --without {{ absent | join(' --without ') }}`.
      when: is_first and absent | length > 0
    - name: Read the deployed commit
      ansible.builtin.command:
        argv: [awk, -F, '\t', '$3 == "rollout" { last = $6 } END { print last }', "@STATE@/history"]
        removes: "@STATE@/history"
        expand_argument_vars: false
      register: recorded
      changed_when: false
    - name: Refuse a checkout that is behind
      vars:
        commit: "{{ (recorded.stdout | from_json).commit | default({}, true) if recorded.stdout.startswith('{') else {} }}"
        words: "{{ ([commit.hash, commit.time] + commit.trees) | map('string') | map('quote') | join(' ') }}"
        problem: "{{ lookup('ansible.builtin.pipe', ask_git ~ ' ' ~ words) if commit else '' }}"
      ansible.builtin.fail:
        msg: >-
          Nothing was changed. {{ inventory_hostname }} runs commit {{ commit.hash[:7] }} ({{ commit.subject }}), and {{ problem }}.
          To go back on purpose, or if that commit was amended, add `-e roll_back=true`.
      when: not roll_back | default(false) | bool and problem | length > 0
    - name: Note the commit and the time for the history
      vars:
        head: "{{ lookup('ansible.builtin.pipe', ask_git ~ '; echo end').splitlines() }}"
        person: "{{ lookup('ansible.builtin.pipe', 'echo ${GITHUB_ACTOR:-${GITLAB_USER_LOGIN:-$(id -un)}} on $(uname -n)') }}"
        commit:
          hash: "{{ head[0] }}"
          time: "{{ head[1] }}"
          trees: "{{ head[2].split() }}"
          dirty: "{{ head[3] | int > 0 }}"
          subject: "{{ head[4] }}"
        deployment: "{{ {'commit': commit | combine({'time': commit.time | int})} if head | length > 1 else {} }}"
      ansible.builtin.set_fact:
        entry:
          - "{{ (now().isoformat() ~ person) | hash('sha1') | truncate(16, true, '', 0) }}"
          - rollout
          - "{{ now(utc=true, fmt='%F %T') }}"
          - "{{ person }} with Ansible"
          - "{{ deployment | to_json }}"
        has_run: "{{ ansible_play_hosts | map('extract', hostvars, ['applied', 'stat', 'exists']) | select | list | length > 0 }}"
      when: is_first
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
          {% if not ansible_check_mode %}
          install -d -m 700 @STATE@
          find @STATE@ -maxdepth 1 -name 'incoming.*' -mtime +0 -exec rm -rf {} +
          export TMPDIR=@STATE@
          {% endif %}
          cd "$(mktemp -d -t incoming.XXXXXX)"
          base64 -d | tar --no-same-owner --no-overwrite-dir -xzf -
          printf '%s\n' "$ENTRY" > entry.txt
          pwd
        executable: /bin/bash
        stdin: "{{ lookup('ansible.builtin.pipe', pack) }}"
      environment:
        ENTRY: "{{ hostvars[ansible_play_hosts[0]].entry | join('\t') }}"
      register: incoming
      changed_when: false
      no_log: true
    - name: Tell a first start from a change
      vars:
        first: "{{ hostvars[ansible_play_hosts[0]] }}"
      ansible.builtin.set_fact:
        apply_sh: >-
          sh {{ incoming.stdout }}/apply.sh --all-hosts {{ '' if first.has_run else '--first-start' }}
          {{ '--unchecked' if 'precheck' in ansible_skip_tags else '' }}
        deployed_hosts: "{{ groups['all'] if first.has_run else [] }}"
        entry_id: "{{ first.entry[0] }}"
    - name: Ask the host what this changes
      ansible.builtin.command: "{{ apply_sh }} {{ 'preview' if ansible_check_mode else 'verify' }}"
      register: verified
      changed_when: false
      failed_when: false
    - name: Delete a copy that is not needed
      ansible.builtin.file:
        path: "{{ incoming.stdout }}"
        state: absent
      when: ansible_check_mode or verified.rc != 0
      changed_when: false
    - name: Refuse a change that needs a rollout
      ansible.builtin.fail:
        msg: "{{ verified.stderr }}"
      when: verified.rc != 0
    # Hosts that run an older release have refused by now.
    - name: Refuse to start empty unless that is asked for
      ansible.builtin.fail:
        msg: >-
          No host runs @CLUSTER@, so its stores would start empty. If it has never run, add `-e first_start=true`.
          To move its data here, run `cargo xtask rollout @CLUSTER@ --from OLD_HOST`.
          If the old hosts are lost, run `cargo xtask restore @CLUSTER@ --site`.
      when: deployed_hosts | length == 0 and not first_start | default(false) | bool
    - name: Show what would change
      vars:
        changes: "{{ verified.stdout_lines | select('match', 'would change: ') }}"
      ansible.builtin.debug:
        msg: "{{ changes }}"
      when: changes | length > 0
      changed_when: true
    - name: Check that the stores can spare a member
      ansible.builtin.command: sh @HOME@/apply.sh check
      environment:
        TIME_LIMIT: "30"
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
      when: stores.stdout | default('') is search('changed. .*(starts|reloads)')
      changed_when: false

- name: Restart the primaries
  hosts: all
  become: true
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Switch over, and restart the former primaries
      ansible.builtin.command: "{{ apply_sh }} primaries"
      when: "'in the step `primaries`' in stores.stdout | default('')"
      register: primaries
      changed_when: true
    - name: Wait until the stores can spare the next member
      ansible.builtin.command: sh @HOME@/apply.sh check
      delegate_to: "{{ item }}"
      loop: "{{ deployed_hosts }}"
      when: primaries is not skipped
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
  any_errors_fatal: true
  tasks:
    - name: Delete the copy
      ansible.builtin.file:
        path: "{{ incoming.stdout }}"
        state: absent
      changed_when: false
    - name: Wait for the checks of all components
      ansible.builtin.command: sh @HOME@/apply.sh check-all
      changed_when: false
    - name: Record that the deployment is done
      ansible.builtin.replace:
        path: "@STATE@/history"
        regexp: ^interrupted(?=.{{ entry_id }})
        replace: done
      when: not ansible_check_mode
      changed_when: false
