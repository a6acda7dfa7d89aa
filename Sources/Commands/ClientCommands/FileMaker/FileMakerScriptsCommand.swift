import Bytes
package import CommandLine
import Linux

/// `daybook filemaker scripts`: the scripts of the guide, ready to paste. It reads no token and
/// contacts no server.
package enum FileMakerScriptsCommand {
    package static let commands: [Command] = [
        Command(
            words: ["filemaker", "scripts"],
            summary: "write the FileMaker scripts for pasting, with the gateway's address",
            details: """
                FileMaker does not paste XML that was copied as text. The formats macos and
                windows are small scripts that put the table for waiting events, and then the
                scripts, on the clipboard in FileMaker's own format. The formats xml and
                table-xml are for clipboard tools such as SharpFM.

                Needs no server. Of the connection flags only the address is used: the output
                never has a token. Instructions go to standard error.
                """,
            flags: [
                .value(
                    "format", "FORMAT",
                    "macos, windows, xml or table-xml (default: macos for FILE.sh, windows for "
                        + "FILE.ps1, else xml)",
                    variable: "DAYBOOK_FILEMAKER_FORMAT"),
                .value("out", "FILE", "new output file (default: standard output)"),
                .value(
                    "url", "URL,…",
                    "the gateway as FileMaker reaches it, with a proxy's path if there is one; "
                        + "for a cluster, each host (default: that of --to or --as)",
                    variable: "DAYBOOK_FILEMAKER_URL"),
            ] + Flag.connection,
            examples: [
                "daybook filemaker scripts --to https://audit.example:7400 -o daybook-paste.sh",
                "daybook filemaker scripts --url https://example.com/daybook -o daybook-paste.ps1",
            ], run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let format: PasteFormat = try format(arguments)
        let addresses = try ScriptsAddress.list(
            try arguments.value("url") ?? gateways(arguments))
        let path: String? = arguments.value("out")
        let bytes: [UInt8] = Array(format.text(for: addresses).utf8)
        var output: OutputFile =
            try path.map { path throws(SystemError) in
                try OutputFile(creating: path, mode: 0o644)
            } ?? OutputFile()
        try output.write(bytes, 0..<bytes.count)
        try output.finish()
        StandardStream.error.write(Printable.lines(instructions(format, addresses, path)) + "\n")
        for warning in addresses.compactMap(\.warning) where format != .tableXML {
            Warnings.print("warning: \(warning)")
        }
        return .done
    }

    private static func format(_ arguments: Arguments) throws(UsageError) -> PasteFormat {
        guard let name = arguments.value("format") else {
            let path: String = arguments.value("out")?.lowercased() ?? ""
            return path.hasSuffix(".sh") ? .macos : path.hasSuffix(".ps1") ? .windows : .xml
        }
        guard let format = PasteFormat(rawValue: name) else {
            throw UsageError("--format takes macos, windows, xml or table-xml, not \"\(name)\"")
        }
        return format
    }

    /// The gateways of the connection flags. As in `Gateways`, the flag `--to` beats a saved
    /// login, which beats the variable.
    private static func gateways(_ arguments: Arguments) throws -> String {
        let login: SavedConnection? =
            try arguments.origins["to"] == .flag ? nil : SavedConnections.chosen(arguments)
        let endpoints = try login?.endpoints() ?? Endpoint.list(orLocal: arguments.value("to"))
        return endpoints.map(\.url).joined(separator: ",")
    }

    private static func instructions(
        _ format: PasteFormat, _ addresses: [ScriptsAddress], _ path: String?
    ) -> String {
        let name: String? = path?.split(ascii: "/").last
        let urls = addresses.map(\.apiURL).joined(separator: " or ")
        let opening: String = "The scripts post to \(urls) and have no token yet."
        let steps: String =
            "It puts the table and then the scripts on the clipboard, and says where to paste them."
        switch format {
        case .macos:
            return """
                \(opening)
                Copy the file to the Mac that has FileMaker Pro, and run in Terminal:
                  sh \(ShellWord.quoted(name ?? "FILE"))
                \(steps)
                """
        case .windows:
            return """
                \(opening)
                Copy the file to the PC that has FileMaker Pro. Its name must end in .ps1. Run:
                  powershell -STA -ExecutionPolicy Bypass -File "\(name ?? "FILE.ps1")"
                \(steps)
                """
        case .xml:
            return """
                \(opening)
                FileMaker does not paste XML as text. For a file that puts it on the clipboard, use
                -o daybook-paste.sh (macOS) or -o daybook-paste.ps1 (Windows). With a clipboard tool,
                paste the table (--format table-xml) first, and then this as scripts (XMSC).
                """
        case .tableXML:
            return """
                With a clipboard tool, paste this as a table (XMTB) in File > Manage > Database > Tables.
                Then paste the scripts (--format xml).
                """
        }
    }
}
