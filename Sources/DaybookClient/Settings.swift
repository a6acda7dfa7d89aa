import Foundation

/// A client's hosts and credentials, from its arguments or from the variables that commands read.
struct Settings {
    let urls: [String]
    let token: String
    let authorityFile: String?

    init(
        urls: [String]?, token: String?, ca: String?,
        environment: [String: String] = ProcessInfo.processInfo.environment
    ) throws {
        let variables = environment.filter { !$0.value.isEmpty }
        let given = urls ?? [variables["DAYBOOK_TO"] ?? "http://127.0.0.1:7400"]
        let all = try given.flatMap { $0.components(separatedBy: ",") }.map(Self.normalized)
        self.urls = all.reduce(into: []) { if !$0.contains($1) { $0.append($1) } }
        guard !given.isEmpty else { throw DaybookError(.configuration, "urls is empty") }

        let text = try token ?? variables["DAYBOOK_TOKEN_FILE"].map(Self.text(ofFile:))
        let words = (text ?? variables["DAYBOOK_TOKEN"] ?? "").split(whereSeparator: \.isWhitespace)
        guard words.count == 1, words[0].utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
            let advice = "pass one word of ASCII text, or set DAYBOOK_TOKEN or DAYBOOK_TOKEN_FILE"
            throw DaybookError(.configuration, "no token: \(advice)")
        }
        self.token = String(words[0])

        authorityFile = (ca ?? variables["DAYBOOK_CA"]).map { URL(filePath: $0).path }
        if let authorityFile, try !Self.text(ofFile: authorityFile).contains("CERTIFICATE-----") {
            throw DaybookError(.configuration, "\(authorityFile) has no certificate in PEM form")
        }
    }

    /// The URL with its port, and without a final slash. A path means a proxy, which listens on
    /// the port of its scheme.
    static func normalized(_ text: String) throws -> String {
        guard let parts = URLComponents(string: text.trimmingCharacters(in: .whitespaces)),
            let scheme = parts.scheme?.lowercased(), ["http", "https"].contains(scheme),
            let host = parts.encodedHost, !host.isEmpty, (1...65_535).contains(parts.port ?? 1),
            parts.user == nil, parts.query == nil, parts.fragment == nil,
            Set(parts.path.split(separator: "/"))
                .isDisjoint(with: [".", "..", "api", "v1", "console", "ping"])
        else {
            // The text is left out, because it may be a misplaced token or contain a password.
            let forms =
                "expected http://HOST:PORT, https://HOST:PORT or a proxy's https://HOST/PATH"
            throw DaybookError(.configuration, "a URL is not Daybook's address: \(forms)")
        }
        let path = parts.percentEncodedPath.split(separator: "/").map { "/\($0)" }.joined()
        let port = parts.port ?? (path.isEmpty ? 7400 : scheme == "https" ? 443 : 80)
        return "\(scheme)://\(host.lowercased()):\(port)\(path)"
    }

    /// Reads UTF-8, or UTF-16 with a byte order mark, which Windows PowerShell writes.
    private static func text(ofFile path: String) throws -> String {
        do {
            let bytes = try Data(contentsOf: URL(filePath: path))
            if bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF]) {
                return String(data: bytes, encoding: .utf16) ?? ""
            }
            let mark = bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0
            return String(decoding: bytes.dropFirst(mark), as: UTF8.self)
        } catch {
            throw DaybookError(.configuration, "cannot read \(path): \(error.localizedDescription)")
        }
    }
}
