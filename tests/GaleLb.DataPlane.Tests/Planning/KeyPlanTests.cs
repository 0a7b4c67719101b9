using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Planning;
using GaleLb.State.Forwarding;
using GaleLb.State.Keys;
using GaleLb.State.Services;
using static GaleLb.DataPlane.Tests.Support.Tables;

namespace GaleLb.DataPlane.Tests.Planning;

/// <summary>
/// Tests that the operations of <see cref="Planner.Plan"/> depend on no key that the digest of the table leaves out. It does not cover the
/// other parts of the data plane that read a definition.
/// </summary>
public sealed class KeyPlanTests
{
    private static readonly RingRow Both = Ring(0, 0, 1);

    private readonly MapImage _image = new();

    [Theory]
    [InlineData(Protocol.Tcp, ForwardingMode.L4)]
    [InlineData(Protocol.Udp, ForwardingMode.L4)]
    [InlineData(Protocol.Tcp, ForwardingMode.L3)]
    [InlineData(Protocol.Udp, ForwardingMode.L2)]
    public void Plan_KeyThatDoesNotReachPackets_ChangesNoMap(Protocol protocol, ForwardingMode forwarding)
    {
        ServiceRow row = Service(1, IPAddress.Parse("203.0.113.10"), 80, 0)
            .With(d => d with { Protocol = protocol, Forwarding = forwarding });
        foreach (MapOperation operation in Plan(row))
            _image.Record(operation, nowMs: 0);

        foreach (Key<ServiceDefinition> key in State.Keys.ServiceKeys.All.Stored.Where(key => !key.ReachesPackets))
        {
            KeySamples.Changes(key, row.Definition).SelectMany(changed => Plan(row with { Definition = changed }))
                .Should().BeEmpty("the declaration of {0} does not say ReachesPackets", key.Name);
        }
    }

    private ImmutableArray<MapOperation> Plan(ServiceRow row) => Planner.Plan(
        _image, Of(1, [row], [Both], [Node(0, IPAddress.Parse("10.0.0.1")), Node(1, IPAddress.Parse("10.0.0.2"))]),
        new LocalBinding([IPAddress.Parse("192.0.2.1")]), nowMs: 0, graceMs: 0);
}
