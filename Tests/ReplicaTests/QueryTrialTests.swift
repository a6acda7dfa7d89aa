import Bytes
import Sampling
import Testing

struct QueryTrialTests {
    @Test(arguments: UInt64(0)..<4)
    func `drawn queries end, and find what a filter over a list finds`(seed: UInt64) throws {
        let trial = try QueryTrial(seed: seed)
        var random = RandomSource(seed: seed)
        var compared = 0
        for _ in 0..<sampleSize(1_500) {
            compared += try trial.run((0..<64).map { _ in UInt8(random.below(256)) })
        }
        #expect(compared > sampleSize(1_000))
    }
}
