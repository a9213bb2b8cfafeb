raise SystemExit("the build has run a module of the project in place of its own")
