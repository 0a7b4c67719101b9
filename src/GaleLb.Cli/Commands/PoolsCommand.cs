using System.CommandLine;
using System.Globalization;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;
using GaleLb.State.Pools;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl pools [NAME]</c>: shows the use of all pools of addresses, or the assignments of one.</summary>
internal static class PoolsCommand
{
    /// <summary>Larger numbers, as of IPv6 prefixes, are shown with an exponent.</summary>
    private const double ExactMax = 1e12;

    public static Command Create(GlobalOptions globals, Completions completions)
    {
        Argument<string?> name = new("NAME") { Description = "Name of one pool", HelpName = "NAME", Arity = ArgumentArity.ZeroOrOne };
        name.CompletionSources.Add(completions.PoolNames);
        Option<bool> local = LocalRead.Option();
        return globals.Handle(
            new Command("pools", "Show pools of addresses, or who has the addresses of one") { name, local },
            (call, parsed, cancellation) =>
            {
                string query = LocalRead.Query(parsed.GetValue(local));
                return Spellings.ShowAsync(
                    parsed.GetValue(name),
                    given => AddressPool.CheckName(given) is { } wrong
                        ? throw new UsageException(wrong)
                        : call.ShowAsync($"pools/{given}{query}", CliJson.Default.PoolDocument, one => WriteOne(one, call), cancellation),
                    () => call.ShowAsync($"pools{query}", CliJson.Default.PoolsDocument, all => Write(all.Pools, call), cancellation));
            });
    }

    private static void Write(IReadOnlyList<PoolDocument> pools, ApiCall call)
    {
        if (pools.Count == 0)
        {
            call.Output.WriteLine("no pools; [[pools]] in lb.toml defines them");
            return;
        }

        TextTable table = new("POOL", "FAMILY", "#SIZE", "#ASSIGNED", "#FREE", "ADDRESSES");
        foreach (PoolDocument pool in pools)
        {
            foreach (PoolFamilyDocument family in pool.Families)
            {
                string items = string.Join(", ", pool.Addresses.Where(item => item.Contains(':') == (family.Family == "ipv6")));
                table.Add(
                    pool.Name, family.Family, Number(family.Size), $"{family.Assigned}",
                    new Cell(Number(family.Free), family.Free == 0 ? Tone.Attention : Tone.Plain), items.Length > 0 ? items : "(removed)");
            }
        }

        table.Write(call.Output);
        foreach (PoolDocument pool in pools)
        {
            WriteRemarks(pool, call);
        }
    }

    private static void WriteRemarks(PoolDocument pool, ApiCall call)
    {
        if (!pool.AutoAssign)
        {
            call.Output.WriteLine($"{pool.Name}: only for Services that name it or one of its addresses");
        }

        if (pool.Namespaces.Count > 0)
        {
            call.Output.WriteLine($"{pool.Name}: only for Services in {string.Join(", ", pool.Namespaces)}");
        }

        if (pool.Families.Sum(family => family.Outside) is > 0 and int outside)
        {
            string subject = outside == 1 ? "1 assigned address is" : $"{outside} assigned addresses are";
            call.Output.WriteLine($"{pool.Name}: {subject} outside the pool; see docs/operations/pools.md#change-a-range", Tone.Attention);
        }

        if (pool.Warning is not null)
        {
            call.Output.WriteLine($"{pool.Name}: {pool.Warning}", Tone.Attention);
        }
    }

    private static void WriteOne(PoolDocument pool, ApiCall call)
    {
        Write([pool], call);
        call.Output.WriteLine("");
        if (pool.Assignments is not { Count: > 0 })
        {
            call.Output.WriteLine("no address is assigned");
            return;
        }

        TextTable table = new("ADDRESS", "GROUP", "KEY", "SERVICES");
        foreach (AssignmentDocument assigned in pool.Assignments)
        {
            Cell address = assigned.Outside ? new($"{assigned.Address} (outside)", Tone.Attention) : new(assigned.Address, Tone.Plain);
            table.Add(address, assigned.Group, assigned.Key, Quantity.OrDash(string.Join(", ", assigned.Services)));
        }

        table.Write(call.Output);
    }

    private static string Number(double count) => count.ToString(count < ExactMax ? "0" : "0.0e0", CultureInfo.InvariantCulture);
}
