import Bytes
import Ledger
import PeerWire
import Records
import Testing

@testable import ExportFormat
@testable import Gateway

/// A stream that an expiry overtakes.
struct ExpiredReplayTests {
    private func slice(_ sequence: UInt64, expiredBefore: UInt64?, isExport: Bool = false) -> Slice
    {
        var slice: Slice = ReplayDriver.slice([sequence], next: sequence + 1, end: 90)
        slice.head.horizon = expiredBefore.map {
            ExpiryHorizon(before: Sequence($0), recordedThrough: TestGateway.start)
        }
        if isExport {
            var export = ExportSlice()
            export.rows = slice.rows
            slice.rows = export.encoded
        }
        return slice
    }

    @Test(arguments: [nil, 20] as [UInt64?])
    func `a stream is broken off when more has expired than its header said`(told: UInt64?) throws {
        var driver = try ReplayDriver("/v1/events")
        driver.start()
        #expect(driver.step(.slice(slice(3, expiredBefore: told))) == ["begin", "write"])
        #expect(driver.headers.contains("Daybook-Expired-Before: 20") == (told != nil))
        driver.step(.outputDrained)
        #expect(driver.step(.slice(slice(4, expiredBefore: told))) == ["write"])
        driver.step(.outputDrained)
        #expect(
            driver.step(.slice(slice(40, expiredBefore: 30))) == [
                "log overtaken 5", "cancel", "abort",
            ])
    }

    @Test func `a stream with rows for removed events continues`() throws {
        var driver = try ReplayDriver(
            "/v1/events?include_removed=true", bearer: TestGateway.administrator.text)
        driver.start()
        driver.step(.slice(slice(3, expiredBefore: nil, isExport: true)))
        driver.step(.outputDrained)
        #expect(driver.step(.slice(slice(40, expiredBefore: 30, isExport: true))) == ["write"])
    }

    @Test func `a tar is broken off at a subtree that overlaps its lines or its ends`() {
        let origin = ProofArchive.Origin(
            version: "", madeAt: TestGateway.start, madeBy: "", request: [])
        let cases: [(run: Range<UInt64>, first: UInt64, height: Int, isTaken: Bool)] = [
            (7..<20, 8, 3, true), (7..<15, 8, 3, false), (9..<20, 8, 3, false),
        ]
        for (run, first, height, isTaken) in cases {
            var archive = ProofArchive(
                origin, ofAdministration: false, proof: [], run: run)
            var (lines, output): ([UInt8], [UInt8]) = ([], [])
            EvidenceRow.append([1], of: Sequence(run.lowerBound), .outside, to: &lines)
            EvidenceRow.append(
                Subtree(first: Sequence(first), height: height, hash: .zero), to: &lines)
            archive.append(lines.span, to: &output)
            #expect((archive.unproven == nil) == isTaken)
        }
    }
}
