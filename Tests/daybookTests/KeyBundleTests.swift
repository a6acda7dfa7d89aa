import Crypto
import Linux
import Testing

@testable import StoreCommands

struct KeyBundleTests {
    private let secret: KeySecret = .init(text: "correct horse battery", source: "a test")
    private let other: KeySecret = .init(text: "correct horse batterz", source: "a test")
    private let object: String = "keys/c/db1/1"

    /// Another implementation wrote this object from the description in the reference.
    private func recorded() throws -> [UInt8] {
        let tests = SmallFile.parent(of: SmallFile.parent(of: #filePath))
        return try SmallFile.read("\(tests)/Recorded/bucket/keys-1", limit: 4_096)
    }

    @Test func `format 1 opens only with its secret, and only under its name`() throws {
        let sealed = try recorded()
        let bundle = try KeyBundle.open(sealed, as: object, with: [other, secret])
        #expect(bundle.files == [KeyBundle.authority: Array("pem".utf8)])
        #expect(throws: KeyBundle.Defect.otherSecret) {
            try KeyBundle.open(sealed, as: "keys/c/db1/2", with: [secret])
        }
    }

    @Test func `files come back as they were, and none is in the clear`() throws {
        let text = Array("AWS_SECRET_ACCESS_KEY=x".utf8)
        let longest = "etc/" + String(repeating: "ü", count: 48)
        let bundle = KeyBundle(files: ["etc/backup.conf": text, longest: [], "etc/a/b": [0, 255]])
        let sealed = try bundle.sealed(under: secret, as: object)
        #expect(sealed.firstRange(of: text) == nil)
        #expect(sealed.firstRange(of: "backup.conf".utf8) == nil)
        #expect(try KeyBundle.open(sealed, as: object, with: [secret]) == bundle)
    }

    @Test func `every changed byte and every cut is damage, and no wrong secret`() throws {
        let sealed = try recorded()
        for place in sealed.indices {
            var changed = sealed
            changed[place] ^= 1
            for bytes in [changed, Array(sealed.prefix(place))] {
                #expect(throws: KeyBundle.Defect.damaged) { try KeyBundle.parts(of: bytes) }
            }
        }
    }

    @Test func `an intact object of another format is not called damaged`() {
        let body = Array("daybook-keys-2\n".utf8)
        #expect(throws: KeyBundle.Defect.newer) {
            try KeyBundle.parts(of: body + SHA256().hash(body))
        }
    }

    @Test func `a name that leaves its folder is refused`() throws {
        for name in ["", "/etc/x", "etc/../x", "etc//x", "./x", "etc/a b", "etc/x/"] {
            #expect(!KeyBundle.isName(name))
        }
        let sealed = try KeyBundle(files: ["etc/../x": []]).sealed(under: secret, as: object)
        #expect(throws: KeyBundle.Defect.damaged) {
            try KeyBundle.open(sealed, as: object, with: [secret])
        }
    }
}
