using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Schema;
using GaleLb.State.Addresses;
using GaleLb.State.Keys;
using Keys = GaleLb.Configuration.Schema.LoadBalancerSchema.Floating;

namespace GaleLb.Configuration.Loading;

/// <summary>Converts the <c>[[floating]]</c> sections, and checks them against the rest of the file.</summary>
/// <param name="isOfMachine">Whether the file has machine_only. Its sections then only give programs to those of the cluster.</param>
internal sealed class FloatingSections(FileSections file, bool isOfMachine, SectionValues quorum, SectionValues dataPlane)
{
    private static readonly ConfigurationKey<ImmutableArray<string>>[] ProgramKeys = [Keys.Exec, Keys.OnHold, Keys.OnRelease];

    private readonly IReadOnlyList<SectionValues> _sections = file.ReadAll(
        Keys.Section, optional: isOfMachine ? Keys.Section.Keys.Single(key => key.Name == FloatingKeys.Addresses.Name) : null) ?? [];

    /// <summary>Whether the file defines no floating address.</summary>
    public bool IsEmpty => isOfMachine || _sections.Count == 0;

    public ImmutableArray<FloatingPrograms> Programs =>
    [
        .. _sections.Where(section => ProgramKeys.Any(section.IsGiven)).Select(section => new FloatingPrograms(
            section.Get(FloatingKeys.All).Name, section.Get(Keys.Exec), section.Get(Keys.OnHold), section.Get(Keys.OnRelease))),
    ];

    public ImmutableArray<FloatingDefinition> Read(
        AddressFailover failover, ImmutableArray<ServiceSection> services, ConfigurationReport report)
    {
        if (isOfMachine)
        {
            CheckForMachine();
            return [];
        }

        ImmutableArray<FloatingDefinition> all = [.. _sections.Select(ReadOne)];
        if (IsEmpty || report.HasErrors)
        {
            return all;
        }

        if (FloatingDefinition.FindFault(all) is { } wrong)
        {
            _sections[wrong.Section].Error(wrong.Field, wrong.Message);
            return all;
        }

        if (failover != AddressFailover.Arp && !quorum.Get(LoadBalancerSchema.Quorum.IsWitness))
        {
            _sections[0].Error(FloatingKeys.Addresses, "floating addresses move by ARP; expected failover = \"arp\" in [public_interface]");
        }

        foreach ((SectionValues section, FloatingDefinition floating) in _sections.Zip(all))
        {
            CheckAddresses(section, floating, services);
            CheckPreferred(section, floating);
            CheckPrograms(section, floating);
            CheckTimes(section, floating);
        }

        return all;
    }

    private static FloatingDefinition ReadOne(SectionValues section)
    {
        FloatingDefinition floating = section.Get(FloatingKeys.All) with { HealthCheck = CheckSection.Read(section) };
        return floating with { HasPrograms = floating.HasPrograms || ProgramKeys.Any(section.IsGiven) };
    }

    private static void CheckPaths(SectionValues section)
    {
        foreach (ConfigurationKey key in ProgramKeys.Where(key => section.Get(key) is [not ['/', ..], ..]))
        {
            section.Error(key, 0, "is not an absolute path; expected one such as \"/usr/bin/systemctl\"");
        }
    }

    private void CheckForMachine()
    {
        HashSet<string> names = [];
        foreach (SectionValues section in _sections)
        {
            CheckPaths(section);
            if (FloatingKeys.All.Keys.FirstOrDefault(key => key != FloatingKeys.Name && section.IsWritten(key)) is { } shared)
                section.Error(shared, $"{MachineFileRules.NoEffect}, and here only name, exec, on_hold and on_release");
            else if (!ProgramKeys.Any(section.IsWritten))
                section.Error(FloatingKeys.Name, "has no program; with machine_only, expected exec, on_hold or on_release");
            else if (section.IsGiven(FloatingKeys.Name) && !names.Add(section.Get(FloatingKeys.All).Name))
                section.Error(FloatingKeys.Name, "is the name of an earlier section; expected all its programs in one");
        }
    }

    private void CheckPrograms(SectionValues section, FloatingDefinition floating)
    {
        CheckPaths(section);
        // With machine_only, no replica runs with an applied file.
        if (floating.HasPrograms && !ProgramKeys.Any(section.IsGiven) && !quorum.Get(LoadBalancerSchema.Quorum.MachineOnly))
        {
            section.Warn(FloatingKeys.Programs, "a replica with this file does not take the addresses; add exec, on_hold or on_release");
        }
        else if (section.IsGiven(FloatingKeys.Programs) && floating.HasPrograms != section.Get(FloatingKeys.All).HasPrograms)
        {
            section.Error(FloatingKeys.Programs, "is false, but the section names a program; expected only one of the two");
        }
    }

    private static void CheckTimes(SectionValues section, FloatingDefinition floating)
    {
        INamedKey[] checks = [FloatingKeys.Unit, FloatingKeys.Process, FloatingKeys.Programs, Keys.Exec];
        if (floating.CheckInForce.Port != 0 || checks.Any(section.IsGiven))
        {
            return;
        }

        foreach (INamedKey key in new[] { FloatingKeys.Check, FloatingKeys.StartTime }.Where(section.IsWritten).Take(1))
        {
            section.Error(key, "the section checks nothing; expected unit, process, exec, or a port in check");
        }
    }

    private void CheckAddresses(SectionValues section, FloatingDefinition floating, ImmutableArray<ServiceSection> services)
    {
        const string expected = "; expected an address that has no other use";
        ServiceValidation.CheckNoReplicas(section, FloatingKeys.Addresses, floating.Addresses, quorum, expected);
        IPAddress[] sources =
        [
            .. dataPlane.Get(LoadBalancerSchema.DataPlane.SourceAddresses),
            .. quorum.Get(LoadBalancerSchema.Quorum.Addresses).SelectMany(replica => replica.SourceAddresses),
        ];
        foreach ((int item, IPAddress address) in floating.Addresses.Index())
        {
            if (services.FirstOrDefault(one => one.Options.Addresses.Contains(address)) is { } service)
            {
                section.Error(FloatingKeys.Addresses, item, $"{address} is the address of service \"{service.Options.Name}\"{expected}");
            }
            else if (sources.Contains(address))
            {
                section.Error(FloatingKeys.Addresses, item, $"{address} is a source address{expected}");
            }
        }
    }

    /// <summary>Only warns, because a running cluster can have members that its files do not list.</summary>
    private void CheckPreferred(SectionValues section, FloatingDefinition floating)
    {
        if (quorum.Get(LoadBalancerSchema.Quorum.MachineOnly))
            return;
        ImmutableArray<ReplicaAddress> replicas = quorum.Get(LoadBalancerSchema.Quorum.Addresses);
        foreach ((int item, IPAddress address) in floating.Prefer.Index())
        {
            if (!replicas.Any(replica => replica.Ip.Equals(address) && replica.IsWitness != true))
            {
                section.Warn(FloatingKeys.Prefer, item, $"{address} is a witness, or is not in the quorum; expected the ip of a replica");
            }
        }
    }
}
