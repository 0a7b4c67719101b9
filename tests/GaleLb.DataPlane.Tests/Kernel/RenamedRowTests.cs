using System.Net.Sockets;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>Connections depend on the index and generation of their node, and on no name.</summary>
public sealed class RenamedRowTests
{
    [RootFact]
    public void Apply_RowsAreRenamedOrLeaveTheRing_ConnectionsContinue()
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = lab.StartDataPlane();
        ServiceRow service = Tables.Service(0, null, Lab.ServicePort, 0);
        NodeRow node = Tables.Node(0, Lab.NodeOne), renamed = node with { Name = "renamed" };
        NodeRow sameName = Tables.Node(1, Lab.NodeTwo, 2) with { Name = "renamed" }, sameAddress = Tables.Node(2, Lab.NodeOne, 3);
        Apply(Tables.Of(1, [service], [Tables.Ring(0, 0)], [node]));
        Wait.Until(() => lab.Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "the node is resolved");
        using TcpClient connection = lab.Open();

        ForwardingTable[] tables =
        [
            Tables.Of(2, [service.With(d => d with { Name = "renamed" })], [Tables.Ring(0, 0)], [renamed]),
            Tables.Of(3, [service], [Tables.Ring(0, 1, 2)], [renamed, sameName, sameAddress]),
            Tables.Of(4, [service with { Ring = null }], [], [renamed]),
        ];
        foreach (ForwardingTable table in tables)
        {
            Apply(table);
            Lab.Exchange(connection);
            plane.ReadCounters().Nodes.Select(row => row.Name).Should().OnlyHaveUniqueItems();
        }

        void Apply(ForwardingTable table) => lab.Balancer.Do(() => plane.Apply(table));
    }
}
