import CommandLine
import Linux

CrashReport.install(version: Version.current.withCommit)
Process.restoreSignalDefaultsAsInit()
Process.exit(CommandLineProgram.run(Process.arguments).rawValue)
