import PeerWire
import Records
import Testing
import Transparency

@testable import Gateway

/// Requests that wait for a checkpoint with event 7, for ten seconds.
@Suite struct ProofWaitTests {
    private struct Unexpected: Error { let plan: RequestPlan }

    private struct Driver {
        var wait: ProofWait
        var seconds: UInt64 = 0
        var body: String = ""
        let state: GatewayState = TestGateway().core.state

        init(_ purpose: ProofWait.Purpose) {
            wait = ProofWait(
                for: Sequence(7), purpose: purpose,
                deadline: Instant(nanoseconds: 10_000_000_000), requestID: "r-1")
        }

        @discardableResult
        mutating func step(_ input: ProofWait.Input) -> [String] {
            var actions: [ExchangeAction] = []
            wait.step(
                input, now: Instant(nanoseconds: seconds * 1_000_000_000), state, into: &actions)
            if case .respond(let response) = actions.last {
                body = String(decoding: response.body, as: UTF8.self)
            }
            return actions.compactMap(\.summary)
        }

        @discardableResult
        mutating func tick(signed: UInt64, isStopping: Bool = false) -> [String] {
            step(.tick(signedSize: signed, isStopping: isStopping))
        }
    }

    private static let proof: Fetched = .init(id: 0, outcome: .found, bytes: Array("PROOF".utf8))

    @Test func `the proof is fetched once its event is signed`() {
        var driver = Driver(.proof)
        #expect(driver.tick(signed: 7) == [])
        #expect(driver.tick(signed: 8) == ["fetch"])
        #expect(driver.tick(signed: 8) == [])
        #expect(driver.step(.fetched(Self.proof)) == ["respond 200"])
        #expect(driver.body == "PROOF")
        #expect(driver.step(.fetched(Self.proof)) == [])
    }

    @Test(arguments: [nil, .absent, .damaged] as [Fetched.Outcome?])
    func `a fetch that fails is repeated at the next tick`(outcome: Fetched.Outcome?) {
        var driver = Driver(.proof)
        driver.tick(signed: 8)
        #expect(driver.step(.fetched(outcome.map { Fetched(id: 0, outcome: $0) })) == [])
        #expect(driver.tick(signed: 8) == ["fetch"])
    }

    @Test func `at the deadline or a stop the cluster says why there is no proof`() {
        var driver = Driver(.proof)
        var stopped: Driver = driver
        driver.seconds = 9
        #expect(driver.tick(signed: 0) == [])
        driver.seconds = 10
        #expect(driver.tick(signed: 0) == ["forward"])
        #expect(driver.tick(signed: 0) == [])
        #expect(stopped.tick(signed: 0, isStopping: true) == ["forward"])
    }

    @Test func `a proof that waits for cosignatures is sent at the deadline`() {
        var driver = Driver(.proof)
        driver.tick(signed: 8)
        driver.step(.proofHeld)
        #expect(driver.tick(signed: 9) == [])
        driver.seconds = 10
        #expect(driver.tick(signed: 9) == ["release"])
        #expect(driver.step(.fetched(Self.proof)) == ["respond 200"])
    }

    @Test func `a post gets its receipt with or without the proof`() throws {
        var gateway = TestGateway()
        let plan: RequestPlan = gateway.admit(.create()).admission
        guard case .append(let event) = plan else { throw Unexpected(plan: plan) }
        let receipt: Receipt = gateway.decide(event)
        let plain: Response = gateway.answer(receipt, event)
        var driver = Driver(.post(receipt, event, isMailLate: false))
        var late: Driver = driver
        driver.tick(signed: 8)
        #expect(driver.step(.fetched(Self.proof)) == ["respond \(plain.status)"])
        #expect(driver.body.contains("PROOF"))
        late.seconds = 10
        #expect(late.tick(signed: 0) == ["respond \(plain.status)"])
        #expect(late.body == String(decoding: plain.body, as: UTF8.self))
    }

    @Test func `an export continues in any case, and does not wait twice`() throws {
        var gateway = TestGateway()
        let plan = gateway.admit(.get("/v1/export?format=tar")).admission
        guard case .command(let record) = plan, case .readLog(var reader)? = record.then else {
            throw Unexpected(plan: plan)
        }
        let unsigned = ReadInput.fetched(
            Fetched(id: 0, outcome: .absent), .tree(.checkpoint), isSigning: true)
        guard case .awaitSignature(_, let next, _) = gateway.step(&reader, unsigned).first,
            case .readLog(var resumed) = next
        else { throw Unexpected(plan: plan) }
        var driver = Driver(.resume(next))
        var late = driver
        driver.tick(signed: 8)
        #expect(driver.step(.fetched(Self.proof)) == ["carry out"])
        late.seconds = 10
        #expect(late.tick(signed: 0) == ["carry out"])
        #expect(gateway.step(&resumed, unsigned).first?.summary?.hasPrefix("respond") == true)
    }

    @Test func `an export whose wait has run out says that it lacks events`() throws {
        var gateway = TestGateway()
        var request: TestRequest = .get("/v1/export?format=tar")
        request.headers.append(("Prefer", "wait=1"))
        /// Carries out `plan` while ten events are signed, and a later one is selected.
        func outcome(of plan: RequestPlan) throws -> ExchangeAction? {
            guard case .readLog(var reader) = plan else { throw Unexpected(plan: plan) }
            let run: String = RunProof(first: 0, count: 10, outside: [], note: "").text
            let proof = Fetched(id: 0, outcome: .found, bytes: Array(run.utf8))
            _ = gateway.step(
                &reader, .fetched(proof, .tree(.run(from: .zero, count: .max)), isSigning: true))
            return gateway.step(&reader, .slice(ReplayDriver.slice([12], next: 13, end: 20))).first
        }
        let plan: RequestPlan = gateway.admit(request).admission
        guard case .command(let record) = plan, let first = record.then,
            case .awaitSignature(_, let resumed, _)? = try outcome(of: first),
            case .carryOut(.readLog(let replay as ReplayPlan))? = try outcome(of: resumed)
        else { throw Unexpected(plan: plan) }
        #expect(replay.form.lacksUnsigned)
    }
}

/// Proofs that wait for one witness.
@Suite struct CosignatureWaitTests {
    private struct Driver {
        var wait: CosignatureWait = .init(for: .tree(.checkpoint), now: .zero)
        var cosignatures: Cosignatures = .init()
        var now: Instant = .zero
        var isStopping: Bool = false

        init() { cosignatures.witnesses = [WitnessStatus(name: "w")] }

        @discardableResult
        mutating func step(_ input: CosignatureWait.Input) -> [String] {
            var actions: [ExchangeAction] = []
            wait.step(input, now: now, isStopping: isStopping, cosignatures, into: &actions)
            return actions.compactMap(\.summary)
        }

        @discardableResult
        mutating func fetched(_ size: UInt64) -> [String] { step(.fetched(Array(note(size).utf8))) }

        mutating func cosign(_ size: UInt64) throws {
            let body: NoteBody = try #require(NoteBody(endOf: Array(note(size).utf8)))
            cosignatures.add("signed", ofWitness: 0, to: body)
            cosignatures.witnesses[0].signedSize = size
        }
    }

    private static func note(_ size: UInt64) -> String {
        "log\n\(size)\nAAAA\n\n\u{2014} log BBBB\n"
    }

    @Test func `a proof is delivered once, when the witness has signed`() throws {
        var driver = Driver()
        #expect(driver.fetched(5) == [])
        #expect(driver.step(.tick) == [])
        try driver.cosign(5)
        #expect(driver.step(.tick) == ["deliver \(Self.note(5))signed\n"])
        #expect(driver.step(.release) == [])
    }

    @Test func `a checkpoint that the witness skipped is fetched again, once`() throws {
        var driver = Driver()
        driver.fetched(5)
        try driver.cosign(6)
        #expect(driver.step(.tick) == ["fetch"])
        #expect(driver.step(.tick) == [])
        var failed: Driver = driver
        #expect(driver.fetched(6) == ["deliver \(Self.note(6))signed\n"])
        #expect(failed.step(.fetched(nil)) == ["deliver \(Self.note(5))"])
    }

    @Test func `the deadline, a stop and the client's own deadline end the wait`() {
        var driver = Driver()
        driver.fetched(5)
        var (stopped, released): (Driver, Driver) = (driver, driver)
        let unsigned: [String] = ["deliver \(Self.note(5))"]
        driver.now = Instant(nanoseconds: CosignatureWait.waitNanoseconds)
        #expect(driver.step(.tick) == unsigned)
        stopped.isStopping = true
        #expect(stopped.step(.tick) == unsigned)
        #expect(released.step(.release) == unsigned)
    }
}
