using GaleLb.Node.Hosting;

#pragma warning disable RS0030 // The entry point chooses the clock.
return await NodeProgram.RunAsync(args, Console.Out, Console.Error, TimeProvider.System);
