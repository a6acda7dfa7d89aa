import Diagnosis
import JSON
import Records
import Testing

@testable import Gateway

struct CertificateRowsTests {
    private let rows = [
        CertificateRow(holder: "daybook gateway \"a\"", file: "/etc/a\\b.pem", end: 1_800_000_000),
        CertificateRow(holder: "daybook node 2", file: "", end: 1_700_000_000),
    ]

    @Test func `the metric names holder and file, escaped`() {
        var bytes: [UInt8] = []
        rows.appendMetric(to: &bytes)
        let name = "daybook_certificate_expiry_timestamp_seconds"
        let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n").suffix(2)
        #expect(
            Array(lines) == [
                #"\#(name){holder="daybook gateway \"a\"",file="/etc/a\\b.pem"} 1800000000"#,
                #"\#(name){holder="daybook node 2"} 1700000000"#,
            ])
        bytes = []
        [CertificateRow]().appendMetric(to: &bytes)
        #expect(bytes.isEmpty, "without TLS there is no metric")
    }

    @Test(arguments: [true, false])
    func `the status counts the days that are left, and shows files to few`(_ showsFiles: Bool) {
        var bytes: [UInt8] = []
        let now = Timestamp(microseconds: (1_700_000_000 + 86_400 * 3) * 1_000_000)
        rows.map { $0.view(showsFile: showsFiles, at: now) }.appendJSON(to: &bytes)
        let text = String(decoding: bytes, as: UTF8.self)
        #expect(text.contains("\"days_left\":-3"))
        #expect(text.contains("\"expires_at\":\"2023-11-14T22:13:20"))
        #expect(text.contains("b.pem") == showsFiles)
    }
}
