import Sampling
import Testing

@testable import DaybookClient

struct SettingsTests {
    @Test(arguments: [
        ("HTTPS://Audit.Example/", "https://audit.example:7400"),
        (" http://[::1]:8080", "http://[::1]:8080"),
        ("https://proxy.example/daybook/", "https://proxy.example:443/daybook"),
    ])
    func `addresses get the ports that commands give them`(given: String, expected: String) throws {
        #expect(try Settings.normalized(given) == expected)
    }

    @Test(arguments: [
        "", "audit.example:7400", "ftp://a", "http://", "http://a:0", "http://a:70000",
        "http://a/v1/events", "http://a?b", "http://user:dbk_secret@a", "dbk_secret",
    ])
    func `other text is no address, and no secret is shown`(text: String) {
        let error = #expect(throws: DaybookError.self) { try Settings.normalized(text) }
        #expect(error?.description.contains("dbk_secret") == false)
    }

    @Test func `arguments beat variables, and empty variables are ignored`() throws {
        let variables = [
            "DAYBOOK_TO": "http://a, http://b", "DAYBOOK_TOKEN": "t\r\n", "DAYBOOK_CA": "",
        ]
        let settings = try Settings(urls: nil, token: nil, ca: nil, environment: variables)
        #expect(settings.urls == ["http://a:7400", "http://b:7400"])
        #expect(settings.token == "t" && settings.authorityFile == nil)
        #expect(try Settings(urls: nil, token: "u", ca: nil, environment: variables).token == "u")
        #expect(throws: DaybookError.self) {
            try Settings(urls: nil, token: "u\r\nX: y", ca: nil, environment: variables)
        }
    }
}

struct SpoolNameTests {
    @Test func `names give back their numbers, and sort as their stamps do`() {
        for seed in 0..<sampleSize(2_000) {
            var random = SeededGenerator(seed: seed)
            let files = (0..<2).map { _ in
                Spool.File(stamp: random.next() >> random.below(40), bytes: random.below(1 << 24))
            }
            #expect(Spool.File(name: files[0].name) == files[0], "seed \(seed)")
            #expect(
                (files[0].name < files[1].name) == (files[0].stamp < files[1].stamp), "seed \(seed)"
            )
        }
        #expect(Spool.File(stamp: 17, bytes: 5).name == "00000000000000000017-5.ndjson")
    }

    @Test(arguments: [
        "writing.tmp", "spool.json", "17-5.ndjson", "00000000000000000017-5.errors",
        "00000000000000000017--5.ndjson", "00000000000000000017-5.ndjson~", "",
    ])
    func `other files do not wait`(name: String) {
        #expect(Spool.File(name: name) == nil)
    }
}
