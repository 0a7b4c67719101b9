using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Machine;
using GaleLb.DataPlane.NextHops;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Describes for the status how L4 services work for clients and nodes on this machine.</summary>
internal sealed class LocalTrafficStatus(KernelSetup setup, LinkWriter linkWriter, LeasedAddresses leased, NextHopMonitor nextHops)
{
    /// <summary>Names an L4 service whose moving address is on the loopback interface, as on a node of an L2 service.</summary>
    public string? LoopbackWarning(ForwardingTable? table)
    {
        if (table is null || leased.Moving is null || setup.Options.RoutesAddresses)
            return null;
        foreach (ServiceRow row in table.Services)
        {
            if (row is { Forwarding: ForwardingMode.L4, Address: { } address } && linkWriter.IsOnLoopback(address))
            {
                return $"service {row.Name} fails for clients on this machine, because {row.Address} is on its loopback interface; "
                    + "remove it there, or give the service an address that no L2 service has";
            }
        }

        return null;
    }

    /// <summary>
    /// Returns the addresses from which nodes on this machine get L4 connections. See local_source_select in bpf/flows/source_ports.h.
    /// </summary>
    public ImmutableArray<IPAddress> LocalSources(ForwardingTable table)
    {
        ImmutableArray<AddressFamily> families = nextHops.LocalFamilies;
        if (families.IsEmpty || !setup.Options.SourceNat)
            return [];
        IEnumerable<IPAddress> sources = table.Services.Where(row => row.Forwarding == ForwardingMode.L4).SelectMany(SourcesOf);
        return [.. sources.Where(source => families.Contains(source.AddressFamily)).Distinct()];

        IEnumerable<IPAddress> SourcesOf(ServiceRow row)
        {
            if (setup.Options.CopyFlows)
                return setup.Options.SourceAddresses;
            if (row.Address is not { } address)
                return [FixedSources.V4, FixedSources.V6];
            IPAddress lastResort = FixedSources.Of(address.AddressFamily);
            if (leased.Moving?.IsLocalSource(address) != true || linkWriter.IsOnLoopback(address))
                return [lastResort];
            return row.Definition.MapsEachPort ? [address, lastResort] : [address];
        }
    }
}
