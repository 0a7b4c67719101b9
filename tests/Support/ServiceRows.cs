using System.Net;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.Testing;

/// <summary>Creates and changes the rows of services in tables that no state has produced.</summary>
internal static class ServiceRows
{
    /// <summary>Returns the row of a TCP service with L4, whose target port yields to the ports of nodes.</summary>
    public static ServiceRow Tcp(int id, string name, IPAddress? address, ushort port, ushort targetPort, uint? ring)
    {
        ServiceDefinition definition = new(
            name, address is null ? [] : [address], port, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, targetPort);
        return new(new ServiceId((ushort)id), address, definition with { TargetPortSet = false }, ring is { } number ? new(number) : null);
    }

    public static ServiceRow With(this ServiceRow row, Func<ServiceDefinition, ServiceDefinition> change) =>
        row with { Definition = change(row.Definition) };

    /// <summary>Changes all services of a table.</summary>
    public static ForwardingTable With(this ForwardingTable table, Func<ServiceDefinition, ServiceDefinition> change) =>
        table with { Services = [.. table.Services.Select(row => row.With(change))] };
}
