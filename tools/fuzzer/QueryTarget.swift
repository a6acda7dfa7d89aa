/// Queries against a replica: see `QueryTrial`, which is linked here from the tests.
@MainActor enum QueryTarget {
    private static let trial = Result { try QueryTrial(seed: 1) }

    static func run(_ input: [UInt8]) {
        do {
            try trial.get().run(input)
        } catch {
            print(error)
            preconditionFailure("\(error)")
        }
    }
}
