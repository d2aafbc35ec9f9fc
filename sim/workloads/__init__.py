"""Workloads: the applications that run on the elected leader. Each use case has one module."""
