import CConsole
import Diagnosis
import Gateway
import Records

/// The files of the web console, which are part of the program.
enum ConsoleFiles {
    static func console(for configuration: GatewayConfiguration) -> Console {
        Console(
            files: all,
            settings: [
                "application": configuration.settings.consoleApplication ?? "",
                "version": configuration.version,
                "cluster": "\(configuration.clusterID.publicName)",
                "demo": configuration.installation?.isDemo == true ? "true" : "",
            ])
    }

    private static var all: [(name: String, bytes: [UInt8])] {
        var files: [(name: String, bytes: [UInt8])] = []
        while let file = unsafe daybook_console_file_at(Int32(files.count))?.pointee {
            let bytes = unsafe UnsafeBufferPointer(start: file.bytes, count: file.count)
            files.append((unsafe String(cString: file.name), unsafe Array(bytes)))
        }
        return files
    }
}
