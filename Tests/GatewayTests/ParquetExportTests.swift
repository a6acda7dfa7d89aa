import Bytes
import ExportFormat
import Ledger
import PeerWire
import Records
import Testing

@testable import Gateway

/// The gateway's side of a Parquet export. Real readers check the files in `test_parquet.py`.
@Suite struct ParquetExportTests {
    private static func slice(_ part: [UInt8], next: UInt64) -> ReadInput {
        var slice: Slice = ReplayDriver.slice([], next: next, end: 9)
        var export = ExportSlice()
        export.rows = part
        slice.rows = export.encoded
        return .slice(slice)
    }

    /// An export that holds one row, and waits for the next slice.
    private func begun() throws -> ReplayDriver {
        var driver = try ReplayDriver("/v1/export?format=parquet")
        driver.start()
        #expect(driver.query?.slice.export.isParquet == true)
        #expect(driver.step(Self.slice(ParquetTrial.part, next: 4)) == ["begin", "write"])
        #expect(driver.body == "PAR1" && driver.replay.heldBytes > 0)
        driver.step(.outputDrained)
        return driver
    }

    @Test func `rows wait for their group, or until the stream has been silent`() throws {
        var driver: ReplayDriver = try begun()
        driver.wait(StreamForm.aliveNanoseconds)
        #expect(
            driver.step(.tick) == ["write"] && driver.body.utf8.count > ParquetTrial.part.count / 2)
        #expect(driver.step(Self.slice([], next: 9)) == ["write", "end"])
        #expect(driver.body.contains("{\"export\":{\"rows\":1,") && driver.body.hasSuffix("PAR1"))
    }

    @Test func `a failure writes no footer`() throws {
        var driver: ReplayDriver = try begun()
        #expect(driver.step(.sliceFailed) == ["cancel", "abort"] && driver.body == "PAR1")
    }

    @Test func `a revoked token gets neither the waiting rows nor a footer`() throws {
        var driver: ReplayDriver = try begun()
        let now: Timestamp = driver.gateway.wall
        _ = driver.gateway.core.state.directory?.apply(
            .revokeToken(TestGateway.application.row.id), at: now)
        #expect(driver.step(Self.slice([], next: 9)) == ["cancel", "abort"])
        #expect(driver.body == "PAR1")
    }

    @Test func `malformed pages break the export off`() throws {
        var driver: ReplayDriver = try begun()
        #expect(driver.step(Self.slice([0], next: 9)).last == "abort" && driver.body == "PAR1")
    }

    @Test func `a part that is cut is refused, and no changed byte traps`() {
        let whole: [UInt8] = ParquetTrial.part
        #expect(ParquetTrial.isTaken(whole) && !ParquetTrial.isTaken(whole + [0]))
        var random = RandomSource(seed: 1)
        for _ in 0..<100 {
            #expect(!ParquetTrial.isTaken(Array(whole[...random.below(whole.count - 1)])))
            ParquetTrial.run((0..<3 + random.below(9)).map { _ in UInt8(random.below(256)) })
        }
    }
}
