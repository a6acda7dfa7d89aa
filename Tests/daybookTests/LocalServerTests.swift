import Testing

@testable import CommandLine

@Suite struct LocalServerTests {
    private static let file: [UInt8] = Array(
        "https://[::1]:8443\n\(String(repeating: "ab", count: 32))\n".utf8)

    @Test func `an address file gives the URL and the fingerprint`() {
        let endpoint = LocalServer.endpoint(in: Self.file)
        #expect(endpoint?.url == "https://[::1]:8443")
        #expect(endpoint?.fingerprint == [UInt8](repeating: 0xAB, count: 32))
    }

    @Test func `no cut or changed byte gives HTTPS without a whole fingerprint`() {
        for offset in Self.file.indices {
            let changed = [0, 0x0A, 0x1B, 0x20, 0x2F, 0x30, 0xFF].map { (byte: UInt8) in
                var bytes = Self.file
                bytes[offset] = byte
                return bytes
            }
            for bytes in changed + [Array(Self.file[..<offset])] {
                guard let endpoint = LocalServer.endpoint(in: bytes) else { continue }
                #expect(endpoint.isSecure && endpoint.fingerprint?.count == 32)
                #expect(endpoint.url.utf8.allSatisfy { (0x21..<0x7F).contains($0) })
            }
        }
    }
}
