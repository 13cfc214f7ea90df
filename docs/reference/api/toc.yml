- name: Start
  href: index.md
- name: API
  href: ../../../artifacts/api/
