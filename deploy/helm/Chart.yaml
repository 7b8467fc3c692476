apiVersion: v2
name: clog
description: A replicated commit log that you use as files
type: application
version: 0.9.0
appVersion: 0.9.0
