import CommandLine
import Diagnosis
import Linux

/// The settings of `daybook-serve`. A change is a new line at the end, where it counts; no line is edited.
struct ServiceSettings {
    static let flags: [Flag] =
        ServerCommandTable.commands.first { $0.name == "serve" }?.flags ?? []
    private static let byteLimit: Int = 1_024 * 1_024

    let path: String
    private let original: [UInt8]
    private let present: Arguments
    private(set) var addedLines: [String] = []

    init(path: String = Installation.serve.settingsFile) throws {
        self.path = path
        original = SmallFile.exists(path) ? try SmallFile.read(path, limit: Self.byteLimit) : []
        let variables = Self.variables(in: original)
        present = try Arguments(["--data", HostFiles.data], flags: Self.flags) { variables[$0] }
    }

    /// The assignments of a file for systemd's `EnvironmentFile=`.
    static func variables(in bytes: [UInt8]) -> [String: String] {
        func trimmed(_ part: ArraySlice<UInt8>) -> String {
            let isPadding = " \t\r\"'".utf8.contains as (UInt8) -> Bool
            let inner = part.drop(while: isPadding).reversed().drop(while: isPadding).reversed()
            return String(decoding: Array(inner), as: UTF8.self)
        }
        var variables: [String: String] = [:]
        for line in bytes.split(separator: 0x0A) {
            guard let sign = line.firstIndex(of: UInt8(ascii: "=")) else { continue }
            variables[trimmed(line[..<sign])] = trimmed(line[(sign + 1)...])
        }
        return variables
    }

    static func flag(_ name: String) -> Flag {
        guard let flag = flags.first(where: { $0.name == name }) else {
            preconditionFailure("serve has no flag \(name)")
        }
        return flag
    }

    /// Whether systemd reads the value back unchanged from between single quotes.
    static func canHold(_ value: String) -> Bool {
        value.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7F && $0 != UInt8(ascii: "'") }
    }

    /// The flag's value before any `set`.
    func value(_ name: String) -> String? {
        present.value(name) == nil ? nil : present.all(name).joined(separator: ",")
    }

    mutating func set(_ name: String, to new: String) {
        precondition(Self.canHold(new), "the value of \(name) was not checked")
        guard value(name) != new else { return }
        let quote = new.utf8.contains(where: " \"\\#$`".utf8.contains) ? "'" : ""
        addedLines.append("\(Self.flag(name).variable)=\(quote)\(new)\(quote)")
    }

    /// Lets other hosts connect. A gateway that they can reach already keeps its address.
    mutating func open(gateway address: String, nodePort: UInt16?) throws(CommandFailure) {
        let listen = value("listen") ?? address
        if SocketAddress.isLoopback(listen), let port = HostNetwork.port(of: listen) {
            guard !present.isSet("insecure-plain-http") else {
                throw CommandFailure(
                    .refused,
                    "remove DAYBOOK_INSECURE_PLAIN_HTTP from \(path): it would let other hosts "
                        + "connect without HTTPS")
            }
            set("listen", to: "*:\(port)")
        }
        if let nodePort, value("node-listen").flatMap(HostNetwork.port) != nodePort {
            set("node-listen", to: "*:\(nodePort)")
        }
    }

    /// Durable on return.
    func save(by command: String) throws {
        guard !addedLines.isEmpty else { return }
        let heading = "# Added by `daybook \(command)`. The last line for a setting counts."
        let lines = (original.isEmpty ? [] : [""]) + [heading] + addedLines + [""]
        try write(original + lines.joined(separator: "\n").utf8)
    }

    func revert() throws { try write(original) }

    private func write(_ bytes: [UInt8]) throws {
        let file = (try? Paths.resolved(path)) ?? path
        try SmallFile.writeDurably(file, bytes, mode: (try? SmallFile.mode(of: file)) ?? 0o640)
    }
}
