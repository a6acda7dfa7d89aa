package import Records

/// Requests to the provider of sign-in, to be made on another thread, and what follows on the loop.
package struct ProviderWork: Sendable {
    /// Resumes the request after the call to the provider. Throwing refuses the request.
    package typealias Continuation =
        @Sendable (GatewayState, inout RateLimits, Moment) throws(Refusal) -> RequestPlan

    package let surface: Route.Surface
    /// Blocks.
    package let run: @Sendable (any ProviderClient) -> Continuation
    /// Is called in place of `run` if the gateway has no room for the work.
    package var noteRefusal: @Sendable (Refusal, Moment, inout RateLimits) -> Void = { _, _, _ in }
}

extension ProviderWork {
    /// `then` gets the result of `ask`.
    init<Value: Sendable>(
        on surface: Route.Surface,
        ask: @escaping @Sendable (any ProviderClient) throws(ProviderProblem) -> Value,
        then:
            @escaping @Sendable (
                Result<Value, ProviderProblem>, GatewayState, inout RateLimits, Moment
            ) throws(Refusal) -> RequestPlan
    ) {
        self.surface = surface
        run = { client in
            let result = Result { () throws(ProviderProblem) in try ask(client) }
            return { state, limits, time throws(Refusal) in
                try then(result, state, &limits, time).validated()
            }
        }
    }

    /// Reads the issuer's discovery document for a native route. `then` gets nil if it is usable.
    static func check(
        issuer: String, then: @escaping @Sendable (ProviderProblem?) -> RequestPlan
    ) -> ProviderWork {
        ProviderWork(on: .native) { client throws(ProviderProblem) in
            try ProviderMetadata(issuer: issuer, client)
        } then: { result, _, _, _ throws(Refusal) in
            guard case .failure(let problem) = result else { return then(nil) }
            return then(problem)
        }
    }
}
