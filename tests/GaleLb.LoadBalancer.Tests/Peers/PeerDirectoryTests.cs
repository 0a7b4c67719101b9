using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Peers;

public sealed class PeerDirectoryTests
{
    /// <summary>An operator has copied the data directory of one member to the machine of another.</summary>
    [Theory]
    [InlineData("127.0.0.2:9090", "127.0.0.3:9090")]
    [InlineData("127.0.0.3:9090", "127.0.0.2:9090")]
    public async Task Find_RefusedReplicaHasTheIdOfAMember_ReturnsTheMember(string original, string copy)
    {
        await using NodeSide side = new();
        MemberId id = new(0x22);
        side.AddMember(id, original);
        side.AddMember(new MemberId(0x33), copy);

        Introduce(copy).Should().Contain("belongs to member");
        side.Directory.Find(id)!.Address.Should().Be(copy, "its calls are answered with the refusal");
        Introduce(original).Should().BeEmpty();

        side.Directory.Find(id)!.Address.Should().Be(original);

        string Introduce(string address) =>
            side.Network.Answer(new() { MemberId = id.Value, Address = address, StateVersionMax = Given.Newest }).Refusal;
    }
}
