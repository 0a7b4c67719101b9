using GaleLb.LoadBalancer.Cluster;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Cluster;

public sealed class EventOriginTests
{
    private static readonly MemberId Self = new(0x11);

    [Theory]
    [InlineData("leader")]
    [InlineData("source dns")]
    [InlineData("rest 127.0.0.1 token deploy")]
    public void Sign_AnOriginWithoutAReplica_AddsItAtTheEnd(string origin) =>
        EventOrigin.Sign(origin, Self).Should().Be($"{origin} at 0000000000000011");

    [Theory]
    [InlineData("")]
    [InlineData(Bootstrap.PartialOrigin)]
    [InlineData("reload 0000000000000011")]
    [InlineData("rest 127.0.0.1 at 0000000000000012")]
    public void Sign_AnOriginThatMustStay_ChangesNothing(string origin) => EventOrigin.Sign(origin, Self).Should().Be(origin);

    [Fact]
    public void Sign_TheLongestOrigin_StaysWithinTheLimit() =>
        EventOrigin.Sign(new string('x', CommandEnvelope.OriginMax), Self).Should().HaveLength(CommandEnvelope.OriginMax);
}
