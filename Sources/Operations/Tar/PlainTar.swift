/// Reads a small archive that is wholly in memory.
package enum PlainTar {
    /// nil unless the archive is complete, and has only plain files, each once. Callers check the names.
    package static func files(in bytes: [UInt8]) -> [String: [UInt8]]? {
        let scanner = TarScanner(bytes: bytes)
        var files: [String: [UInt8]] = [:]
        var block = scanner.next()
        while case .header(let header) = block {
            var contents: [UInt8] = []
            guard header.isPlainFile, files[header.name] == nil,
                scanner.readContents(of: header, { contents += $0 }) != .cutOff
            else { return nil }
            files[header.name] = contents
            block = scanner.next()
        }
        guard case .zeros = block, case .zeros = scanner.next() else { return nil }
        return files
    }
}
