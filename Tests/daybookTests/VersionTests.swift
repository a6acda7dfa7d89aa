import Testing

@testable import CommandLine

struct VersionTests {
    private static let hash = "0123456789abcdef0123456789abcdef01234567"

    @Test(arguments: [
        (hash, hash, false, "+commit.0123456789ab"),
        (hash + ".dirty", hash, true, "+commit.0123456789ab.dirty"),
        ("", nil, false, "+commit.unknown"),
    ])
    func `the version names its commit, uncommitted changes, or that the commit is unknown`(
        stamp: String, commit: String?, isDirty: Bool, metadata: String
    ) {
        let version = Version(stamp: stamp)
        #expect(version.commit == commit)
        #expect(version.isDirty == isDirty)
        #expect(version.withCommit == Version.text + metadata)
    }
}
