using System.CommandLine;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl diff FROM TO</c>: shows the differences between the states at two log indexes.</summary>
internal static class DiffCommand
{
    public static Command Create(GlobalOptions globals)
    {
        Argument<ulong> from = new("FROM") { Description = "First log index" };
        Argument<ulong> to = new("TO") { Description = "Second log index" };
        Option<bool> local = LocalRead.Option();
        return globals.Handle(
            new Command("diff", "Compare the states at two log indexes; for a file, use apply --dry-run") { from, to, local },
            (call, parsed, cancellation) => call.ShowAsync(
                "diff" + QueryText.Of(
                    ("from", $"{parsed.GetRequiredValue(from)}"), ("to", $"{parsed.GetRequiredValue(to)}"),
                    LocalRead.Part(parsed.GetValue(local))),
                CliJson.Default.DifferencesDocument, document => Write(document, call.Output), cancellation));
    }

    private static void Write(DifferencesDocument document, TextOutput output)
    {
        foreach (FieldDifferenceDocument setting in document.Settings)
        {
            output.WriteLine($"~ setting {Describe(setting)}", Tone.Attention);
        }

        Write("service", document.Services, output);
        Write("node", document.Nodes, output);
        Write("ban", document.Blacklist, output);
        Write("block", document.Blocks, output);
        foreach (ImpactDocument impact in document.Slots)
        {
            output.WriteLine(impact.Summary);
        }

        if (document.Settings.Count + document.Services.Count + document.Nodes.Count + document.Blacklist.Count + document.Blocks.Count
            == 0)
        {
            output.WriteLine($"no differences between {document.From} and {document.To}");
        }
    }

    private static void Write(string what, IReadOnlyList<ItemDifferenceDocument> items, TextOutput output)
    {
        foreach (ItemDifferenceDocument item in items)
        {
            (string mark, Tone tone) = item.Change switch
            {
                "added" => ("+", Tone.Good),
                "removed" => ("-", Tone.Bad),
                _ => ("~", Tone.Attention),
            };
            output.WriteLine($"{mark} {what} {item.Id}", tone);
            foreach (FieldDifferenceDocument field in item.Fields)
            {
                output.WriteLine("    " + Describe(field));
            }
        }
    }

    private static string Describe(FieldDifferenceDocument field) => (field.From, field.To) switch
    {
        (null, { } to) => $"{field.Field}: {to}",
        ({ } from, null) => $"{field.Field}: {from} → (none)",
        _ => $"{field.Field}: {field.From} → {field.To}",
    };
}
