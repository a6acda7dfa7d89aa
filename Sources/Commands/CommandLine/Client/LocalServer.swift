import Bytes
import Diagnosis
package import Linux

// Invariants:
// - a server publishes only if the variable names a file, as the packaged units and the image do, or
//   if its nightly backups need one
// - a file counts only while its server runs. Afterwards it keeps commands off the standard address
// - an HTTPS server is recognized by its key's fingerprint, whatever its certificate says

/// The file by which commands find the server on their host: its URL, and for HTTPS a second line with
/// the SHA-256 of its public key in hexadecimal.
package final class LocalServer: Sendable {
    package static let variable: String = "DAYBOOK_ADDRESS_FILE"
    private static let servePath: String = "/run/daybook-serve/address"
    private static let standardPaths: [String] = [servePath, "/run/daybook-gateway/address"]
    /// The place for a container whose user cannot write `servePath`, but owns the data.
    private static let sparePath: String = "\(Installation.serve.dataDirectory)/address"
    /// Bytes of the file. A longer one is ignored.
    private static let limit: Int = 1_024

    private let lines: Locked<(url: String, pin: String)> = .init(("", ""))
    private let file: Locked<PublishedFile?> = .init(nil)

    /// The file; nil if the server is not published.
    package let path: String?

    /// `fallback`: the file to use if the variable names none.
    package init(fallback: String? = nil) {
        path = Environment.value(Self.variable).flatMap { $0.isEmpty ? nil : $0 } ?? fallback
    }

    /// The server of this process, whether or not it has a file.
    package var endpoint: Endpoint? {
        lines.withLock { Self.endpoint(in: Array("\($0.url)\n\($0.pin)".utf8)) }
    }

    /// Publishes the server until this object ends. nil keeps the former value. A failure is only logged.
    package func publish(url: String? = nil, _ web: TLSContext? = nil) {
        let text = lines.withLock {
            $0 = (url ?? $0.url, web.map { Hex.encode($0.fingerprint) + "\n" } ?? $0.pin)
            return $0.url + "\n" + $0.pin
        }
        guard let path else { return }
        var failures: [String] = []
        for place in Installation.local.isContainer ? Self.places(for: path) : [path] {
            do throws(SystemError) {
                let new = try PublishedFile(place, Array(text.utf8))
                return file.withLock { $0 = new }
            } catch { failures.append("\(error)") }
        }
        _ = StandardStream.error.offer(
            "daybook: warning: commands on this host may need --to: "
                + failures.joined(separator: "; ") + "\n")
    }

    package static var isServeUnitRunning: Bool {
        PublishedFile.read(servePath, limit: limit) != nil
    }

    /// Whether commands look for a packaged service, and one was started since the boot.
    static var isPackaged: Bool {
        paths.contains { standardPaths.contains($0) && SmallFile.exists(SmallFile.parent(of: $0)) }
    }

    /// The server that runs on this host; nil if none has published itself.
    package static func find() -> Endpoint? {
        paths.compactMap { PublishedFile.read($0, limit: limit).flatMap(endpoint) }.first
    }

    /// Whether a server, running or not, has published another address than the standard one.
    static var usesOtherAddress: Bool {
        paths.contains { path in
            guard let bytes = try? RegularFile.open(path)?.read(0..<limit) else { return false }
            return bytes != Array("\(Endpoint.standard)\n".utf8)
        }
    }

    private static var paths: [String] { Environment.value(variable).map(places) ?? standardPaths }

    private static func places(for path: String) -> [String] {
        path == servePath ? [path, sparePath] : [path]
    }

    static func endpoint(in bytes: [UInt8]) -> Endpoint? {
        let lines = bytes.split(separator: 0x0A).map { String(decoding: $0, as: UTF8.self) }
        guard let url = lines.first, var endpoint = try? Endpoint(url) else { return nil }
        endpoint.origin = .published
        guard endpoint.isSecure else { return endpoint }
        guard lines.count > 1, let digest = Hex.decode(lines[1]), digest.count == 32 else {
            return nil
        }
        endpoint.fingerprint = digest
        return endpoint
    }
}
