using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc;
using GaleLb.Rpc.V1;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Nodes.Heartbeats;

public sealed class LoginMessagesTests
{
    private const string Service = "default";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Read_WrittenResult_IsTheSame(bool hasTimes)
    {
        await using NodeSide side = new();
        TimeSpan? second = hasTimes ? TimeSpan.FromSeconds(1) : null;
        LoginResult login = new(Service, LoginOutcome.Full)
        {
            Detail = "too many",
            BlockedAt = -second,
            PassedAt = -2 * second,
            WrongRoleAt = -3 * second,
        };

        LoginMessages.Read([LoginMessages.Write(login)], side.State).Should().Equal(login);
    }

    [Fact]
    public async Task Read_UnknownValuesAndRepetitions_GiveOneBoundedFailure()
    {
        await using NodeSide side = new();
        LoginReport odd = new() { Service = Service, Outcome = 259, Detail = new string('x', 100_000), PassedMs = ulong.MaxValue };

        LoginResult login = LoginMessages.Read([odd, odd, new() { Service = "unknown" }], side.State).Should().ContainSingle().Which;

        (login.Outcome, login.PassedAt).Should().Be((LoginOutcome.Failed, -TimeSpan.FromMilliseconds(uint.MaxValue)));
        login.Detail.Length.Should().BeLessThan(State.NameRules.TextMax);
    }
}
