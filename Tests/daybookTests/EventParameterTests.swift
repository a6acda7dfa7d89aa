import EventFiles
import Gateway
import Testing

@testable import ClientCommands

struct EventParameterTests {
    @Test func `imports know the parameters of the route that records an event`() {
        let ofRoute: [EventParameter] = EventRoutes.create.parameters.map { parameter in
            let form: EventParameter.Form =
                switch parameter.kind {
                case .values: .values
                case .integer: .number
                default: .text
                }
            return EventParameter(
                parameter.name.text, form,
                isRequired: parameter.isRequired && parameter.name != .token)
        }
        #expect(EventParameter.all == ofRoute)
    }
}
