import Linux

CrashReport.install(version: Version.current.withCommit)
Process.exit(CommandLineProgram.run(Process.arguments).rawValue)
