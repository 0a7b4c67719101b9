using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Machine;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Tests.Machine;

public sealed class MachineValueTests
{
    [Fact]
    public void Build_AnotherFullList_MovesNoInterface()
    {
        GaleMachine former = MachineValue.Build([.. Enumerable.Range(2, 16).Select(Card)], Card(50), []);

        GaleMachine value = MachineValue.Build([Card(40), .. Enumerable.Range(2, 15).Reverse().Select(Card)], Card(50), [], former);

        value.PublicLinks[..].ToArray().Select(link => (int)link.Ifindex).Should().Equal([.. Enumerable.Range(2, 15), 40]);
    }

    private static Link Card(int ifindex) => new(ifindex, $"eth{ifindex}", default, 1500, IsUp: true, 0, 0, 0);
}
