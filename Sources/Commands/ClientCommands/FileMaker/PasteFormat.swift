import CConsole

/// A file for pasting into FileMaker. The console's `filemaker-files.js` fills the same templates.
enum PasteFormat: String, CaseIterable, Sendable {
    /// A shell script that puts the table and the scripts on the clipboard.
    case macos
    /// The same for PowerShell.
    case windows
    /// The clipboard XML of the scripts.
    case xml
    /// The clipboard XML of the table for waiting events.
    case tableXML = "table-xml"

    /// The address in the guide's scripts.
    private static let exampleURL: String = "https://audit.example:7400/api/v1/"

    func text(for addresses: [ScriptsAddress]) -> String {
        switch self {
        case .xml:
            return Self.template("filemaker-scripts.xml")
                .replacing(Self.exampleURL, with: addresses.map(\.apiURL).joined(separator: ","))
        case .tableXML:
            return Self.template("filemaker-table.xml")
        case .macos, .windows:
            return Self.template("filemaker-\(rawValue).txt")
                .replacing("@TABLE@\n", with: PasteFormat.tableXML.text(for: addresses))
                .replacing("@SCRIPTS@\n", with: PasteFormat.xml.text(for: addresses))
        }
    }

    private static func template(_ name: String) -> String {
        var index: Int32 = 0
        while let file = unsafe daybook_console_file_at(index)?.pointee {
            if unsafe String(cString: file.name) == name {
                let bytes = unsafe UnsafeBufferPointer(start: file.bytes, count: file.count)
                return unsafe String(decoding: bytes, as: UTF8.self)
            }
            index += 1
        }
        preconditionFailure("the program has no file \(name)")
    }
}
